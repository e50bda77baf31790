import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Starts the image with both modules of Testcontainers, and sends a record to a group. */
public class RoundTrip {
  public static void main(String[] arguments) throws Exception {
    var image = DockerImageName.parse("lance:test");
    try (var kafka = new KafkaContainer(image.asCompatibleSubstituteFor("apache/kafka"))) {
      kafka.start();
      roundTrip(kafka.getBootstrapServers());
    }
    try (var kafka =
        new ConfluentKafkaContainer(image.asCompatibleSubstituteFor("confluentinc/cp-kafka"))) {
      kafka.start();
      roundTrip(kafka.getBootstrapServers());
    }
  }

  static void roundTrip(String servers) throws Exception {
    Map<String, Object> config =
        Map.of("bootstrap.servers", servers, "group.id", "g", "auto.offset.reset", "earliest");
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        var consumer =
            new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      producer.send(new ProducerRecord<>("orders", "hello")).get();
      consumer.subscribe(List.of("orders"));
      System.out.println(consumer.poll(Duration.ofSeconds(60)).iterator().next().value());
    }
  }
}
