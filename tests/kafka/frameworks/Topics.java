import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.config.TopicConfig;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.config.TopicBuilder;
import org.springframework.kafka.core.KafkaAdmin;

/**
 * This Spring application declares its topics as beans. It reads the system properties servers,
 * nodes, partitions and retention, and creates the file `started` when its context has started.
 */
@Configuration
public class Topics {
  private final int nodes = Integer.getInteger("nodes");

  @Bean
  KafkaAdmin admin() {
    var admin = new KafkaAdmin(
        Map.of(AdminClientConfig.BOOTSTRAP_SERVERS_CONFIG, System.getProperty("servers")));
    admin.setFatalIfBrokerNotAvailable(true);
    admin.setModifyTopicConfigs(true);
    return admin;
  }

  @Bean
  NewTopic compacted() {
    return TopicBuilder.name("compacted").partitions(10).replicas(nodes).compact().build();
  }

  @Bean
  NewTopic compressed() {
    return TopicBuilder.name("compressed").partitions(10).replicas(nodes)
        .config(TopicConfig.COMPRESSION_TYPE_CONFIG, "zstd").build();
  }

  @Bean
  NewTopic assigned() {
    return TopicBuilder.name("assigned")
        .assignReplicas(0, nodes == 1 ? List.of(1) : List.of(1, 2))
        .assignReplicas(1, nodes == 1 ? List.of(1) : List.of(2, 3))
        .assignReplicas(2, nodes == 1 ? List.of(1) : List.of(3, 1))
        .config(TopicConfig.COMPRESSION_TYPE_CONFIG, "zstd").build();
  }

  /** KafkaAdmin adds partitions to this topic and changes its retention at each later start. */
  @Bean
  NewTopic growing() {
    return TopicBuilder.name("growing").partitions(Integer.getInteger("partitions"))
        .replicas(Math.min(nodes, 2))
        .config(TopicConfig.RETENTION_MS_CONFIG, System.getProperty("retention")).build();
  }

  @Bean
  KafkaAdmin.NewTopics defaults() {
    return new KafkaAdmin.NewTopics(
        TopicBuilder.name("default-both").build(),
        TopicBuilder.name("default-partitions").replicas(1).build(),
        TopicBuilder.name("default-replicas").partitions(3).build());
  }

  public static void main(String[] words) throws Exception {
    try (var context = new AnnotationConfigApplicationContext(Topics.class)) {
      Files.createFile(Path.of("started"));
      Thread.currentThread().join();
    }
  }
}
