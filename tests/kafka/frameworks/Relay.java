import java.util.HashSet;
import java.util.Map;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;
import org.springframework.kafka.transaction.KafkaTransactionManager;

/**
 * A listener under Spring's KafkaTransactionManager copies `input` to `output`. It throws once after
 * it has written a multiple of 50, so Spring rolls back and delivers that number again. Relay SERVERS
 */
public class Relay {
  public static void main(String[] words) {
    var producers = new DefaultKafkaProducerFactory<>(
        Map.<String, Object>of("bootstrap.servers", words[0]),
        new StringSerializer(), new StringSerializer());
    producers.setTransactionIdPrefix("relay-");
    var consumers = new DefaultKafkaConsumerFactory<>(
        Map.<String, Object>of("bootstrap.servers", words[0], "group.id", "relay",
            "auto.offset.reset", "earliest", "isolation.level", "read_committed",
            "session.timeout.ms", "10000"),
        new StringDeserializer(), new StringDeserializer());
    var template = new KafkaTemplate<>(producers);
    var rolledBack = new HashSet<String>();
    var container = new ContainerProperties("input");
    container.setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
    container.setMessageListener((MessageListener<String, String>) record -> {
      template.send("output", record.value()).join();
      if (Long.parseLong(record.value()) % 50 == 0 && rolledBack.add(record.value()))
        throw new IllegalStateException("the test rolls back " + record.value());
    });
    new KafkaMessageListenerContainer<>(consumers, container).start();
  }
}
