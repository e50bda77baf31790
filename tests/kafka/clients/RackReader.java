// RackReader SERVERS TOPIC PARTITIONS RACK reads a topic from its beginning for racks.py. Each
// line has the partition, the offset, and the microseconds since the time at the value's front.
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

public class RackReader {
  public static void main(String[] words) {
    Map<String, Object> settings =
        Map.of("bootstrap.servers", words[0], "client.rack", words[3], "auto.offset.reset", "earliest");
    var bytes = new ByteArrayDeserializer();
    try (var consumer = new KafkaConsumer<>(settings, bytes, bytes)) {
      consumer.assign(IntStream.range(0, Integer.parseInt(words[2]))
          .mapToObj(number -> new TopicPartition(words[1], number)).toList());
      while (true) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          long sent = Long.parseLong(new String(record.value(), 0, 16, StandardCharsets.US_ASCII));
          long now = ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
          System.out.println(record.partition() + " " + record.offset() + " " + (now - sent));
        }
      }
    }
  }
}
