// The program does with Java's client what python_oauth.py describes.
// Run from its source: java -cp 'JARS/*' OAuthClient.java SERVERS CA TOKEN_URL TOPIC

import java.time.Duration;
import java.util.*;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

public class OAuthClient {
  public static void main(String[] words) throws Exception {
    String oauth = "org.apache.kafka.common.security.oauthbearer.", topic = words[3];
    System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", words[2]);
    Map<String, Object> common = Map.of(
        "bootstrap.servers", words[0], "security.protocol", "SASL_SSL",
        "ssl.truststore.type", "PEM", "ssl.truststore.location", words[1],
        "sasl.mechanism", "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url", words[2],
        "sasl.login.callback.handler.class", oauth + "OAuthBearerLoginCallbackHandler",
        "sasl.jaas.config",
        oauth + "OAuthBearerLoginModule required clientId=\"shop\" clientSecret=\"secret\";");
    Map<String, Object> reading = new HashMap<>(common);
    reading.putAll(Map.of("group.id", topic, "auto.offset.reset", "earliest"));
    FutureTask<Integer> input = new FutureTask<>(() -> System.in.read());
    Thread waiter = new Thread(input);
    waiter.setDaemon(true);
    waiter.start();

    int sent = 0, read = 0;
    try (var producer = new KafkaProducer<>(common, new StringSerializer(), new StringSerializer());
         var consumer =
             new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (!input.isDone() || read < sent) {
        if (!input.isDone()) producer.send(new ProducerRecord<>(topic, "" + sent++)).get();
        for (var each : consumer.poll(Duration.ofMillis(50))) {
          System.out.println(each.value());
          read++;
        }
        Thread.sleep(50);
      }
    }
    System.out.println(sent);
  }
}
