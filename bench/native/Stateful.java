import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/**
 * The clients of broker/stateful-loads.ts and durable-loads.ts. Reads one command per line, as NAME=VALUE pairs, and prints a number
 * when the command is done. One process serves all rounds and brokers, so that the clients are warm too.
 */
public class Stateful {
  interface Task { void run(int index) throws Exception; }

  static final int GROUPS = 12, TRANSACTIONAL_PRODUCERS = 8, SHARE_CONSUMERS = 4, PROBE_PAUSE_MS = 10;
  static final List<String> VALUES = new Random(1).ints(5003, 0, 1_000_000)
      .mapToObj(n -> "{\"customer\":%d,\"status\":\"active\",\"currency\":\"EUR\",\"total\":%d,\"updatedAt\":17%d}".formatted(n, n % 9973, n * 31L))
      .toList();

  public static void main(String[] args) {
    try (var input = new Scanner(System.in)) {
      while (input.hasNextLine()) System.out.println(new Stateful(input.nextLine()).run());
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  final Map<String, String> options;
  final String topic;
  /** Commands that count their operations also stop after the option `seconds`. */
  final long deadlineNanos;
  final AtomicLong operations = new AtomicLong();

  Stateful(String line) {
    options = Stream.of(line.split(" ")).map(pair -> pair.split("=")).collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
    topic = options.get("topic");
    deadlineNanos = System.nanoTime() + (long) (1e9 * Double.parseDouble(options.getOrDefault("seconds", "86400")));
  }

  double run() throws Exception {
    switch (options.get("command")) {
      case "fill" -> fill();
      case "fill-and-probe" -> { return fillAndProbe(); }
      case "send-lines" -> sendLines();
      case "allow-compaction" -> set(ConfigResource.Type.TOPIC, "min.compaction.lag.ms", options.get("lagMs"));
      case "echo" -> echo();
      case "commit" -> inParallel(GROUPS, this::commit);
      case "transact" -> inParallel(TRANSACTIONAL_PRODUCERS, this::transact);
      case "share" -> share();
      case "create-groups" -> createGroups();
      case "monitor" -> monitor();
      default -> throw new IllegalArgumentException("unknown command: " + options);
    }
    return operations.get();
  }

  /** Call after each operation, or group of them. */
  boolean hasTimeAfter(int count) {
    operations.addAndGet(count);
    return System.nanoTime() < deadlineNanos;
  }

  static final Map<String, List<byte[]>> LINES = new HashMap<>();

  /** Sends the lines of a file in a loop, with the producer's default settings. */
  void sendLines() throws Exception {
    var file = options.get("file");
    if (!LINES.containsKey(file)) LINES.put(file, Files.readAllLines(Path.of(file)).stream().map(String::getBytes).toList());
    var lines = LINES.get(file);
    var failure = new AtomicReference<Exception>();
    Callback callback = (metadata, error) -> { if (error != null) failure.set(error); };
    try (var producer = new KafkaProducer<>(config("compression.type", options.get("codec")), new ByteArraySerializer(), new ByteArraySerializer())) {
      do for (var line : lines) producer.send(new ProducerRecord<>(topic, line), callback);
      while (hasTimeAfter(lines.size()));
    }
    if (failure.get() != null) throw failure.get();
  }

  void fill() throws Exception {
    int keys = number("keys"), perSecond = number("perSecond");
    long count = Long.parseLong(options.get("count")), startedAt = System.nanoTime();
    var prefix = "k".repeat(number("keyBytes") - String.valueOf(keys - 1).length());
    var random = new Random(2);
    var failure = new AtomicReference<Exception>();
    Callback callback = (metadata, error) -> { if (error != null) failure.set(error); };
    var config = config("compression.type", options.get("codec"), "batch.size", options.get("batchBytes"), "linger.ms", "100");
    try (var producer = new KafkaProducer<String, String>(config)) {
      for (long sent = 0; sent < count; sent++) {
        producer.send(new ProducerRecord<>(topic, prefix + random.nextInt(keys), VALUES.get((int) (sent % VALUES.size()))), callback);
        if (perSecond > 0 && sent % 1000 == 0) TimeUnit.NANOSECONDS.sleep(startedAt + (long) (1e9 * sent / perSecond) - System.nanoTime());
      }
    }
    if (failure.get() != null) throw failure.get();
  }

  /** Returns the p99 latency, in milliseconds, of a consumer that commits offsets of another topic meanwhile. */
  double fillAndProbe() throws Exception {
    var filling = new FutureTask<Void>(() -> { fill(); return null; });
    var latencies = new ArrayList<Long>();
    try (var consumer = consumer("probe")) {
      consumer.commitSync(offsets(options.get("probed"), 0));
      new Thread(filling).start();
      do {
        long startedAt = System.nanoTime();
        consumer.commitSync(offsets(options.get("probed"), latencies.size()));
        latencies.add(System.nanoTime() - startedAt);
        Thread.sleep(PROBE_PAUSE_MS);
      } while (!filling.isDone());
    }
    filling.get();
    Collections.sort(latencies);
    return latencies.get(latencies.size() * 99 / 100) / 1e6;
  }

  /** Reads each record back before it sends the next. */
  void echo() throws Exception {
    var value = new byte[number("valueBytes")];
    new Random(3).nextBytes(value);
    var partition = new TopicPartition(topic, 0);
    try (var producer = new KafkaProducer<>(config("max.request.size", options.get("maxBytes")), new ByteArraySerializer(), new ByteArraySerializer());
        var consumer = new KafkaConsumer<>(config(), new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(List.of(partition));
      consumer.position(partition);
      for (int sent = 0; sent < number("count"); sent++) {
        producer.send(new ProducerRecord<>(topic, value)).get();
        while (consumer.poll(Duration.ofSeconds(1)).isEmpty());
      }
    }
  }

  void commit(int group) {
    try (var consumer = consumer("service-" + group)) {
      for (int offset = group; offset < number("count"); offset += GROUPS) {
        consumer.commitSync(offsets(topic, offset));
        if (!hasTimeAfter(1)) break;
      }
    }
  }

  @SuppressWarnings("removal")
  void transact(int task) {
    try (var producer = new KafkaProducer<String, String>(config("transactional.id", "task-" + task))) {
      producer.initTransactions();
      for (int offset = task; offset < number("count"); offset += TRANSACTIONAL_PRODUCERS) {
        producer.beginTransaction();
        for (int n = 0; n < 30; n++) producer.send(new ProducerRecord<>(topic, n % number("partitions"), "key", VALUES.get(n)));
        producer.sendOffsetsToTransaction(offsets(topic, offset), new ConsumerGroupMetadata("app-" + task));
        producer.commitTransaction();
        if (!hasTimeAfter(1)) break;
      }
    }
  }

  void share() throws Exception {
    set(ConfigResource.Type.GROUP, "share.auto.offset.reset", "earliest");
    var received = new AtomicInteger();
    inParallel(SHARE_CONSUMERS, member -> {
      try (var consumer = new KafkaShareConsumer<String, String>(config("group.id", topic))) {
        consumer.subscribe(List.of(topic));
        while (received.get() < number("count")) received.addAndGet(consumer.poll(Duration.ofMillis(100)).count());
        consumer.commitSync();
      }
    });
  }

  /** Each topic gets a group of the same name. */
  void createGroups() throws Exception {
    try (var admin = Admin.create(config())) {
      for (var name : options.get("topics").split(",")) admin.alterConsumerGroupOffsets(name, offsets(name, 0)).all().get();
    }
  }

  void monitor() throws Exception {
    var ends = new HashMap<TopicPartition, OffsetSpec>();
    var groups = new HashMap<String, ListConsumerGroupOffsetsSpec>();
    for (var name : options.get("topics").split(",")) {
      for (var partition : offsets(name, 0).keySet()) ends.put(partition, OffsetSpec.latest());
      groups.put(name, new ListConsumerGroupOffsetsSpec());
    }
    try (var admin = Admin.create(config())) {
      for (int poll = 0; poll < number("count"); poll++) {
        admin.listTopics().names().get();
        admin.listOffsets(ends).all().get();
        admin.listConsumerGroupOffsets(groups).all().get();
      }
    }
  }

  void set(ConfigResource.Type type, String key, String value) throws Exception {
    var change = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
    try (var admin = Admin.create(config())) {
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, topic), List.of(change))).all().get();
    }
  }

  Map<TopicPartition, OffsetAndMetadata> offsets(String name, long offset) {
    return IntStream.range(0, number("partitions")).boxed()
        .collect(Collectors.toMap(partition -> new TopicPartition(name, partition), partition -> new OffsetAndMetadata(offset)));
  }

  KafkaConsumer<String, String> consumer(String group) {
    return new KafkaConsumer<>(config("group.id", group, "enable.auto.commit", "false"));
  }

  Map<String, Object> config(String... pairs) {
    var config = new HashMap<String, Object>(Map.of("bootstrap.servers", options.get("bootstrap"),
        "key.serializer", StringSerializer.class, "value.serializer", StringSerializer.class,
        "key.deserializer", StringDeserializer.class, "value.deserializer", StringDeserializer.class));
    for (int n = 0; n < pairs.length; n += 2) config.put(pairs[n], pairs[n + 1]);
    return config;
  }

  int number(String name) {
    return Integer.parseInt(options.get(name));
  }

  static void inParallel(int count, Task task) throws Exception {
    var pool = Executors.newFixedThreadPool(count);
    var results = IntStream.range(0, count).mapToObj(index -> pool.submit(() -> { task.run(index); return null; })).toList();
    for (var result : results) result.get();
    pool.shutdown();
  }
}
