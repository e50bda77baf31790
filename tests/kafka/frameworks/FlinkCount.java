import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Flink with its exactly-once sink counts as ExactCount.java does.
 * FlinkCount SERVERS NAMING_STRATEGY CHECKPOINT_FOLDER [CHECKPOINT_TO_RESTORE]
 */
public class FlinkCount {
  public static class Count extends RichMapFunction<String, String> {
    private transient ValueState<Long> seen;

    @Override
    public void open(OpenContext context) {
      seen = getRuntimeContext().getState(new ValueStateDescriptor<>("seen", Long.class));
    }

    @Override
    public String map(String number) throws Exception {
      seen.update(seen.value() == null ? 1 : seen.value() + 1);
      return number + " " + seen.value();
    }
  }

  public static void main(String[] words) throws Exception {
    var settings = new Configuration();
    settings.setString("execution.checkpointing.interval", "1 s");
    settings.setString("execution.checkpointing.num-retained", "1000");
    settings.setString("execution.checkpointing.dir", "file://" + words[2]);
    settings.setString(
        "execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
    for (var key : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"})
      settings.setString(key, "127.0.0.1");
    if (words.length > 3)
      settings.setString("execution.state-recovery.path", "file://" + words[3]);
    var source = KafkaSource.<String>builder()
        .setBootstrapServers(words[0])
        .setTopics("input")
        .setValueOnlyDeserializer(new SimpleStringSchema())
        .build();
    var sink = KafkaSink.<String>builder()
        .setBootstrapServers(words[0])
        .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
        .setTransactionalIdPrefix("flink")
        .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(words[1]))
        .setRecordSerializer(KafkaRecordSerializationSchema.builder()
            .setTopic("output")
            .setValueSerializationSchema(new SimpleStringSchema())
            .build())
        .build();
    var job = StreamExecutionEnvironment.createLocalEnvironment(2, settings);
    job.fromSource(source, WatermarkStrategy.noWatermarks(), "input").uid("input")
        .keyBy(number -> number.substring(number.length() - 1))
        .map(new Count()).uid("count")
        .sinkTo(sink).uid("output");
    job.execute();
  }
}
