// Writes records with Avro's and Protobuf's libraries, and prints one line of JSON for each: its
// bytes, and what the same library reads from them.
//
//   java Records.java avro FOLDER SEED
//   java Records.java protobuf FOLDER DESCRIPTOR_SET
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.DescriptorProtos.FileDescriptorSet;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.util.JsonFormat;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.*;
import java.util.*;
import org.apache.avro.Conversions;
import org.apache.avro.LogicalTypes;
import org.apache.avro.Schema;
import org.apache.avro.data.TimeConversions;
import org.apache.avro.generic.*;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;

public class Records {
  static final ObjectMapper JSON = new ObjectMapper();
  static Random random;

  public static void main(String[] words) throws Exception {
    if (words[0].equals("avro")) avro(words[1], Long.parseLong(words[2]));
    else protobuf(words[1], words[2]);
  }

  static void print(byte[] bytes, Object read) throws Exception {
    System.out.write(JSON.writeValueAsBytes(Map.of("bytes", bytes, "read", read)));
    System.out.println();
  }

  static void protobuf(String folder, String set) throws Exception {
    var files = new ArrayList<FileDescriptor>();
    for (var each : FileDescriptorSet.parseFrom(Files.readAllBytes(Path.of(set))).getFileList())
      files.add(FileDescriptor.buildFrom(each, files.toArray(new FileDescriptor[0])));
    var type = files.get(files.size() - 1).findMessageTypeByName("Order");
    var types = JsonFormat.TypeRegistry.newBuilder().add(type).build();
    var printer = JsonFormat.printer().usingTypeRegistry(types).preservingProtoFieldNames()
        .alwaysPrintFieldsWithNoPresence();
    for (var sample : JSON.readTree(new File(folder, "orders.json"))) {
      var builder = DynamicMessage.newBuilder(type);
      JsonFormat.parser().usingTypeRegistry(types).merge(sample.toString(), builder);
      var bytes = builder.build().toByteArray();
      print(bytes, JSON.readTree(printer.print(DynamicMessage.parseFrom(type, bytes))));
    }
  }

  static void avro(String folder, long seed) throws Exception {
    random = new Random(seed);
    var parser = new Schema.Parser();
    parser.parse(new File(folder, "address.avsc"));
    var schema = parser.parse(new File(folder, "order.avsc"));
    var model = new GenericData();
    List.of(new Conversions.DecimalConversion(), new Conversions.UUIDConversion(),
            new TimeConversions.DateConversion(), new TimeConversions.TimeMillisConversion(),
            new TimeConversions.TimeMicrosConversion(),
            new TimeConversions.TimestampMillisConversion(),
            new TimeConversions.TimestampMicrosConversion(),
            new TimeConversions.LocalTimestampMicrosConversion())
        .forEach(model::addLogicalTypeConversion);
    for (int number = 0; number < 200; number++) {
      var out = new ByteArrayOutputStream();
      // The blocking encoder writes the sizes of arrays and maps too.
      var encoder = number % 2 == 0 ? EncoderFactory.get().binaryEncoder(out, null)
                                    : EncoderFactory.get().blockingBinaryEncoder(out, null);
      new GenericDatumWriter<Object>(schema, model).write(generate(schema, 0), encoder);
      encoder.flush();
      var decoder = DecoderFactory.get().binaryDecoder(out.toByteArray(), null);
      print(out.toByteArray(),
            plain(new GenericDatumReader<Object>(schema, schema, model).read(null, decoder)));
    }
  }

  static Object generate(Schema schema, int depth) {
    var instant = Instant.ofEpochSecond(random.nextLong() >> 24, random.nextInt(1_000_000) * 1000);
    var local = LocalDateTime.ofInstant(instant, ZoneOffset.UTC);
    if (schema.getLogicalType() instanceof LogicalTypes.Decimal) {
      int scale = ((LogicalTypes.Decimal) schema.getLogicalType()).getScale();
      var digits = new BigInteger(random.nextInt(90), random);
      return new BigDecimal(random.nextBoolean() ? digits : digits.negate(), scale);
    }
    if (schema.getLogicalType() != null)
      return switch (schema.getLogicalType().getName()) {
        case "uuid" -> new UUID(random.nextLong(), random.nextLong());
        case "date" -> LocalDate.ofEpochDay(random.nextInt() >> random.nextInt(32));
        case "time-millis", "time-micros" -> local.toLocalTime();
        case "local-timestamp-micros" -> local;
        default -> instant;
      };
    var bytes = new byte[schema.getType() == Schema.Type.FIXED ? schema.getFixedSize()
                                                               : random.nextInt(5)];
    random.nextBytes(bytes);
    switch (schema.getType()) {
      case RECORD: {
        var record = new GenericData.Record(schema);
        for (var field : schema.getFields())
          record.put(field.pos(), generate(field.schema(), depth + 1));
        return record;
      }
      case ARRAY: {
        var items = new ArrayList<Object>();
        for (var each : bytes) items.add(generate(schema.getElementType(), depth + 1));
        return items;
      }
      case MAP: {
        var map = new HashMap<String, Object>();
        for (var each : bytes) map.put("k" + each, generate(schema.getValueType(), depth + 1));
        return map;
      }
      case UNION: {
        var types = schema.getTypes();
        return generate(types.get(depth > 6 ? 0 : random.nextInt(types.size())), depth + 1);
      }
      case ENUM:
        return new GenericData.EnumSymbol(schema, schema.getEnumSymbols().get(random.nextInt(2)));
      case FIXED: return new GenericData.Fixed(schema, bytes);
      case BYTES: return ByteBuffer.wrap(bytes);
      case STRING: return "\"\u00fc\ud83d\ude00\n" + random.nextInt();
      case INT: return random.nextInt() >> random.nextInt(32);
      case LONG: return random.nextLong() >> random.nextInt(64);
      case FLOAT: return random.nextInt(4000) / 8f;
      case DOUBLE: return random.nextGaussian();
      case BOOLEAN: return random.nextBoolean();
      default: return null;
    }
  }

  static Object plain(Object value) {
    if (value == null || value instanceof Boolean) return value;
    if (value instanceof BigDecimal decimal) return decimal.toPlainString();
    if (value instanceof Number) return value;
    if (value instanceof ByteBuffer buffer) return Arrays.copyOf(buffer.array(), buffer.limit());
    if (value instanceof GenericFixed fixed) return fixed.bytes();
    if (value instanceof List<?> items) return items.stream().map(Records::plain).toList();
    // LocalTime and LocalDateTime would print a whole minute without its seconds.
    if (value instanceof LocalTime time) return time + (time.toString().length() == 5 ? ":00" : "");
    if (value instanceof LocalDateTime time)
      return time.toLocalDate() + "T" + plain(time.toLocalTime());
    var members = new LinkedHashMap<String, Object>();
    if (value instanceof GenericRecord record)
      record.getSchema().getFields().forEach(f -> members.put(f.name(), plain(record.get(f.pos()))));
    else if (value instanceof Map<?, ?> map)
      map.forEach((key, each) -> members.put(key.toString(), plain(each)));
    else return value.toString();
    return members;
  }
}
