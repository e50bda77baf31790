// Java's client of 2017 and 2018, the oldest that write record batches. See story.py.
// Run from its source: java -cp 'JARS/*' OldClient.java SERVERS TOPIC COUNT

import java.io.*;
import java.nio.charset.StandardCharsets;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.AppInfoParser;

public class OldClient {
  static final List<String> CODECS = Arrays.asList("none", "gzip", "snappy", "lz4");
  static final int PARTITIONS = 3;
  static final long MILLISECONDS = 60_000;

  static String value(String codec, int number) {
    return codec + " " + number + " → "
        + String.valueOf((char) ('a' + number % 26)).repeat(number * 7 % 300);
  }

  // This client reads no PEM.
  static String truststore() throws Exception {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    try (InputStream pem = new FileInputStream(System.getenv("KAFKA_CA"))) {
      store.setCertificateEntry(
          "ca", CertificateFactory.getInstance("X.509").generateCertificate(pem));
    }
    File file = File.createTempFile("truststore", ".p12");
    file.deleteOnExit();
    try (OutputStream out = new FileOutputStream(file)) {
      store.store(out, "truststore".toCharArray());
    }
    return file.getPath();
  }

  static Properties settings(String servers) throws Exception {
    Properties found = new Properties();
    found.put("bootstrap.servers", servers);
    String user = System.getenv("KAFKA_USER");
    if (user != null) {
      found.put("security.protocol", "SASL_SSL");
      found.put("sasl.mechanism", "PLAIN");
      found.put("ssl.truststore.type", "PKCS12");
      found.put("ssl.truststore.location", truststore());
      found.put("ssl.truststore.password", "truststore");
      found.put("sasl.jaas.config",
          "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"" + user
              + "\" password=\"" + System.getenv("KAFKA_PASSWORD") + "\";");
      // The launcher compiles this class on demand. The client 0.11 lacks its interface.
      if (!AppInfoParser.getVersion().startsWith("0."))
        found.put("sasl.client.callback.handler.class", Class.forName("PlainCallbacks"));
    }
    return found;
  }

  static KafkaConsumer<String, String> consumer(String servers, String group)
      throws Exception {
    Properties with = settings(servers);
    with.put("group.id", group);
    with.put("auto.offset.reset", "earliest");
    with.put("enable.auto.commit", "false");
    return new KafkaConsumer<>(with, new StringDeserializer(), new StringDeserializer());
  }

  static void produce(String servers, String topic, String codec, int count) throws Exception {
    Properties with = settings(servers);
    with.put("compression.type", codec);
    with.put("enable.idempotence", "true");
    try (KafkaProducer<String, String> producer =
             new KafkaProducer<>(with, new StringSerializer(), new StringSerializer())) {
      List<Future<RecordMetadata>> sent = new ArrayList<>();
      for (int number = 0; number < count; ++number) {
        ProducerRecord<String, String> one =
            new ProducerRecord<>(topic, codec + "-" + number, value(codec, number));
        one.headers().add("codec", codec.getBytes(StandardCharsets.UTF_8));
        one.headers().add("number", ("" + number).getBytes(StandardCharsets.UTF_8));
        sent.add(producer.send(one));
      }
      for (Future<RecordMetadata> each : sent)
        each.get();
    }
  }

  static void check(boolean holds, String otherwise) {
    if (!holds)
      throw new AssertionError(otherwise);
  }

  static void take(Set<String> left, ConsumerRecord<String, String> one) {
    check(left.remove(one.key()), one.key() + " was never written, or came twice");
    String[] parts = one.key().split("-");
    check(one.value().equals(value(parts[0], Integer.parseInt(parts[1]))),
        one.key() + " has the value " + one.value());
    StringBuilder headers = new StringBuilder();
    for (Header each : one.headers())
      headers.append(each.key() + "=" + new String(each.value(), StandardCharsets.UTF_8) + " ");
    check(headers.toString().equals("codec=" + parts[0] + " number=" + parts[1] + " "),
        one.key() + " has the headers " + headers);
  }

  public static void main(String[] words) throws Exception {
    String servers = words[0], topic = words[1], group = topic + "-readers";
    int count = Integer.parseInt(words[2]);
    short replicas = Short.parseShort(System.getenv().getOrDefault("KAFKA_REPLICAS", "1"));
    AdminClient admin = AdminClient.create(settings(servers));
    NewTopic made = new NewTopic(topic, PARTITIONS, replicas);
    admin.createTopics(Collections.singleton(made)).all().get();
    Set<String> left = new HashSet<>();
    for (String codec : CODECS) {
      produce(servers, topic, codec, count);
      for (int number = 0; number < count; ++number)
        left.add(codec + "-" + number);
    }
    long total = left.size(), deadline = System.currentTimeMillis() + MILLISECONDS;
    try (KafkaConsumer<String, String> first = consumer(servers, group)) {
      first.subscribe(Collections.singleton(topic));
      while (!left.isEmpty()) {
        for (ConsumerRecord<String, String> one : first.poll(1000))
          take(left, one);
        check(System.currentTimeMillis() < deadline, left.size() + " of " + total + " never came");
      }
      first.commitSync();
    }
    try (KafkaConsumer<String, String> second = consumer(servers, group)) {
      long committed = 0;
      for (int number = 0; number < PARTITIONS; ++number) {
        OffsetAndMetadata one = second.committed(new TopicPartition(topic, number));
        committed += one == null ? 0 : one.offset();
      }
      check(committed == total, committed + " records are committed, expected " + total);
    }
    System.out.println("stored headers " + String.join(" ", CODECS));
    System.in.read();
    admin.deleteTopics(Collections.singleton(topic)).all().get();
    admin.close();
    System.out.println("ok kafka-clients " + AppInfoParser.getVersion());
  }
}
