// Java's client plays its roles of mirror_clients.py.
// Run from its source: java -cp 'JARS/*' Move.java ROLE SERVERS TOPIC NAME RATE

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

public class Move {
  static void write(Properties with, String topic, String name, int rate, Future<?> ending)
      throws Exception {
    try (var producer = new KafkaProducer<>(with, new StringSerializer(), new StringSerializer())) {
      for (int number = 0; !ending.isDone(); number++) {
        String value = name + "-" + number;
        producer.send(new ProducerRecord<>(topic, value, value), (stored, error) -> {
          if (error != null) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
          }
          System.out.println(value);
        });
        Thread.sleep(1000 / rate);
      }
    }
  }

  static void read(Properties with, String topic, String group, Future<?> ending) {
    with.put("group.id", group);
    with.put("auto.offset.reset", "earliest");
    try (var consumer =
        new KafkaConsumer<>(with, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (!ending.isDone())
        for (var each : consumer.poll(Duration.ofMillis(200))) System.out.println(each.value());
    }
  }

  public static void main(String[] words) throws Exception {
    var with = new Properties();
    with.put("bootstrap.servers", words[1]);
    var ending = new FutureTask<byte[]>(() -> System.in.readAllBytes());
    var waiter = new Thread(ending);
    waiter.setDaemon(true);
    waiter.start();
    if (words[0].equals("write"))
      write(with, words[2], words[3], Integer.parseInt(words[4]), ending);
    else read(with, words[2], words[3], ending);
  }
}
