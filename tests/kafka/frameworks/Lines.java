import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;
import org.apache.kafka.connect.source.ExactlyOnceSupport;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** Kafka Connect: a source and a sink for the lines of a file. */
public class Lines {
  static final ConfigDef SETTINGS =
      new ConfigDef()
          .define("file", ConfigDef.Type.STRING, "", ConfigDef.Importance.HIGH, "")
          .define("topic", ConfigDef.Type.STRING, "", ConfigDef.Importance.HIGH, "");

  public static class Source extends SourceConnector {
    private Map<String, String> settings;

    public void start(Map<String, String> given) { settings = given; }
    public Class<? extends Task> taskClass() { return Reader.class; }
    public List<Map<String, String>> taskConfigs(int most) { return List.of(settings); }
    public void stop() {}
    public ConfigDef config() { return SETTINGS; }
    public String version() { return "1"; }

    public ExactlyOnceSupport exactlyOnceSupport(Map<String, String> given) {
      return ExactlyOnceSupport.SUPPORTED;
    }
  }

  public static class Reader extends SourceTask {
    private Map<String, String> file;
    private String topic;
    private long next;

    public void start(Map<String, String> settings) {
      file = Map.of("file", settings.get("file"));
      topic = settings.get("topic");
      var known = context.offsetStorageReader().offset(file);
      next = known == null ? 0 : (Long) known.get("line");
    }

    public List<SourceRecord> poll() throws InterruptedException {
      var records = new ArrayList<SourceRecord>();
      try {
        // The last line may still be incomplete.
        var text = Files.readString(Path.of(file.get("file")));
        var lines = text.substring(0, text.lastIndexOf('\n') + 1).lines().toList();
        while (next < lines.size()) {
          var line = lines.get((int) next++);
          var place = Map.of("line", next);
          records.add(new SourceRecord(file, place, topic, Schema.STRING_SCHEMA, line));
        }
      } catch (IOException error) {
        throw new RuntimeException(error);
      }
      if (records.isEmpty())
        Thread.sleep(100);
      return records;
    }

    public void stop() {}
    public String version() { return "1"; }
  }

  public static class Sink extends SinkConnector {
    private Map<String, String> settings;

    public void start(Map<String, String> given) { settings = given; }
    public Class<? extends Task> taskClass() { return Writer.class; }
    public List<Map<String, String>> taskConfigs(int most) { return List.of(settings); }
    public void stop() {}
    public ConfigDef config() { return SETTINGS; }
    public String version() { return "1"; }
  }

  public static class Writer extends SinkTask {
    private Path file;

    public void start(Map<String, String> settings) { file = Path.of(settings.get("file")); }

    public void put(Collection<SinkRecord> records) {
      var text = new StringBuilder();
      for (var each : records)
        text.append(each.value()).append('\n');
      try {
        Files.writeString(file, text, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
      } catch (IOException error) {
        throw new RuntimeException(error);
      }
    }

    public void stop() {}
    public String version() { return "1"; }
  }
}
