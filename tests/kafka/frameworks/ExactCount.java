import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/**
 * Kafka Streams with exactly_once_v2. For each number of `input` it writes the number, and how many
 * numbers with the same last digit it has seen. ExactCount SERVERS
 */
public class ExactCount {
  public static void main(String[] words) {
    var settings = new Properties();
    settings.put("application.id", "exact");
    settings.put("bootstrap.servers", words[0]);
    settings.put("state.dir", "state");
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("num.stream.threads", "2");
    settings.put("session.timeout.ms", "10000");
    settings.put("statestore.cache.max.bytes", "0"); // Each input then has an output.
    settings.put("default.key.serde", Serdes.String().getClass());
    settings.put("default.value.serde", Serdes.String().getClass());
    var topology = new StreamsBuilder();
    topology.<String, String>stream("input")
        .groupBy((key, number) -> number.substring(number.length() - 1))
        .aggregate(
            () -> "none 0",
            (digit, number, last) -> number + " " + (Long.parseLong(last.split(" ")[1]) + 1))
        .toStream()
        .to("output");
    new KafkaStreams(topology.build(), settings).start();
  }
}
