import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TransactionAbortedException;

/**
 * A producer, a transactional producer and a group member with Apache Kafka's own clients. Arguments, settings and output are those of
 * python/workload.py.
 */
public final class Workload {
  private static final long BURST_MS = 20;
  private static final int MAX_TRANSACTION_VALUES = 12;
  private static JsonNode settings;
  private static volatile boolean isEnding = false;

  /** On Linux, this is the machine's monotonic clock, which all processes share. */
  private static long now() {
    return System.nanoTime() / 1000;
  }

  private static synchronized void writeLine(String type, String fields) {
    System.out.println("{\"type\":\"" + type + "\",\"at\":" + now() + ",\"process\":\"" + text("process") + "\"," + fields + "}");
    System.out.flush();
  }

  private static void note(String note, String error) {
    writeLine("note", "\"note\":\"" + note + "\",\"error\":\"" + error + "\"");
  }

  private static String text(String name) {
    return settings.get(name).asText();
  }

  private static String record(int partition, Long offset, long value) {
    return "[" + partition + "," + offset + "," + value + "]";
  }

  private static void stopWhenInputEnds() {
    Thread watcher = new Thread(() -> {
      try {
        while (System.in.read() >= 0) continue;
      } catch (IOException error) {
        // An error means the same as the end of the input.
      }
      isEnding = true;
    });
    watcher.setDaemon(true);
    watcher.start();
  }

  private static Properties commonProperties() {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", text("bootstrap"));
    properties.put("client.id", text("process"));
    properties.put("metadata.max.age.ms", "2000");
    properties.put("reconnect.backoff.ms", "20");
    properties.put("reconnect.backoff.max.ms", "200");
    properties.put("retry.backoff.ms", "50");
    properties.put("retry.backoff.max.ms", "100");
    properties.put("request.timeout.ms", "5000");
    properties.put("socket.connection.setup.timeout.ms", "1000");
    if (settings.has("security")) addSecurity(properties, settings.get("security"));
    for (String what : List.of("key.serializer", "value.serializer")) {
      properties.put(what, "org.apache.kafka.common.serialization.StringSerializer");
    }
    for (String what : List.of("key.deserializer", "value.deserializer")) {
      properties.put(what, "org.apache.kafka.common.serialization.StringDeserializer");
    }
    return properties;
  }

  private static void addSecurity(Properties properties, JsonNode security) {
    String mechanism = security.get("mechanism").asText();
    String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
    String user = "username=\"" + security.get("username").asText() + "\" password=\"" + security.get("password").asText() + "\"";
    properties.put("security.protocol", "SASL_SSL");
    properties.put("sasl.mechanism", mechanism);
    properties.put("sasl.jaas.config", "org.apache.kafka.common.security." + module + " required " + user + ";");
    properties.put("ssl.truststore.type", "PEM");
    properties.put("ssl.truststore.location", security.get("ca").asText());
  }

  private static void produce() throws Exception {
    Properties properties = commonProperties();
    properties.put("acks", "all");
    properties.put("enable.idempotence", "true");
    properties.put("linger.ms", "2");
    properties.put("delivery.timeout.ms", "300000");
    // With more, this client hangs if a response is lost and five later batches are written: brokers remember only five batches
    // of a producer, and the client retries OUT_OF_ORDER_SEQUENCE_NUMBER until the delivery timeout (TransactionManager.canRetry).
    properties.put("max.in.flight.requests.per.connection", "1");
    String text = settings.has("bulkBytes") ? " " + "x".repeat(settings.get("bulkBytes").asInt()) : " java";
    if (settings.has("bulkBytes")) {
      properties.keySet().removeAll(
          List.of("max.in.flight.requests.per.connection", "request.timeout.ms", "socket.connection.setup.timeout.ms"));
    }
    KafkaProducer<String, String> producer = new KafkaProducer<>(properties);
    int partitions = settings.get("partitions").asInt();
    double rate = settings.get("rate").asDouble();
    long first = settings.get("first").asLong();
    long value = first;
    double dueValues = 0;
    while (!isEnding) {
      List<String> sends = new ArrayList<>();
      long from = value;
      for (dueValues += rate * BURST_MS / 1000; dueValues >= 1; dueValues--) {
        sends.add(record((int) (value % partitions), null, value));
        value++;
      }
      if (!sends.isEmpty()) writeLine("invoke", "\"sends\":[" + String.join(",", sends) + "]");
      for (long number = from; number < value; number++) send(producer, (int) (number % partitions), number, text);
      Thread.sleep(BURST_MS);
    }
    producer.close(Duration.ofSeconds(90));
    writeLine("note", "\"note\":\"producer ended\",\"sent\":" + (value - first));
  }

  private static void send(KafkaProducer<String, String> producer, int partition, long number, String text) {
    producer.send(new ProducerRecord<>(text("topic"), partition, null, number + text), (metadata, error) -> {
      if (error == null) {
        writeLine("ok", "\"sends\":[" + record(partition, metadata.offset(), number) + "]");
      } else {
        writeLine("info", "\"sends\":[" + record(partition, null, number) + "]");
        if (!(error instanceof TransactionAbortedException)) note("send failed", error.getClass().getSimpleName());
      }
    });
  }

  /** Writes transactions over several partitions, and aborts every fourth. Any error ends the process. */
  private static void transact() throws Exception {
    Properties properties = commonProperties();
    properties.put("transactional.id", text("process"));
    properties.put("linger.ms", "2");
    Random random = new Random();
    long value = settings.get("first").asLong();
    try (KafkaProducer<String, String> producer = new KafkaProducer<>(properties)) {
      producer.initTransactions();
      for (int number = 1; !isEnding; number++) {
        String transaction = "\"transaction\":\"" + number + "\"";
        int[] partitions = random.ints(1 + random.nextInt(MAX_TRANSACTION_VALUES), 0, settings.get("partitions").asInt()).toArray();
        List<String> sends = new ArrayList<>();
        for (int index = 0; index < partitions.length; index++) sends.add(record(partitions[index], null, value + index));
        producer.beginTransaction();
        writeLine("invoke", transaction + ",\"sends\":[" + String.join(",", sends) + "]");
        for (int partition : partitions) send(producer, partition, value++, " input");
        boolean commits = random.nextInt(4) > 0;
        // Without the flush, an abort can reach the coordinator before the markers of the previous transaction are written.
        if (random.nextBoolean()) producer.flush();
        String end = transaction + ",\"end\":\"" + (commits ? "commit" : "abort") + "\"";
        writeLine("invoke", end);
        if (commits) producer.commitTransaction();
        else producer.abortTransaction();
        writeLine("ok", end);
        Thread.sleep((long) (1000 * partitions.length / settings.get("rate").asDouble()));
      }
    }
    writeLine("note", "\"note\":\"transact ended\"");
  }

  private static void member() {
    Properties properties = commonProperties();
    properties.put("group.id", text("group"));
    properties.put("auto.offset.reset", "earliest");
    properties.put("enable.auto.commit", "false");
    properties.put("isolation.level", "read_committed");
    properties.put("fetch.max.wait.ms", "100");
    if (settings.path("protocol").asText("classic").equals("consumer")) {
      properties.put("group.protocol", "consumer");
    } else {
      properties.put("session.timeout.ms", "6000");
      properties.put("heartbeat.interval.ms", "500");
      properties.put("partition.assignment.strategy", "org.apache.kafka.clients.consumer.CooperativeStickyAssignor");
    }
    KafkaConsumer<String, String> consumer = new KafkaConsumer<>(properties);
    consumer.subscribe(List.of(text("topic")), new ConsumerRebalanceListener() {
      @Override
      public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        String numbers = partitions.stream().map(one -> String.valueOf(one.partition())).collect(Collectors.joining(","));
        int generation = consumer.groupMetadata().generationId();
        writeLine("assign", "\"partitions\":[" + numbers + "],\"group\":\"" + text("group") + "\",\"generation\":" + generation);
      }

      @Override
      public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
    });
    while (!isEnding) {
      ConsumerRecords<String, String> polled = consumer.poll(Duration.ofMillis(100));
      if (polled.isEmpty()) continue;
      List<String> polls = new ArrayList<>();
      Map<TopicPartition, OffsetAndMetadata> next = new HashMap<>();
      for (ConsumerRecord<String, String> one : polled) {
        polls.add(record(one.partition(), one.offset(), Long.parseLong(one.value().split(" ", 2)[0])));
        next.put(new TopicPartition(one.topic(), one.partition()), new OffsetAndMetadata(one.offset() + 1));
      }
      writeLine("ok", "\"polls\":[" + String.join(",", polls) + "]");
      try {
        consumer.commitSync(next);
      } catch (RuntimeException error) {
        // The member was fenced or lost its connection, so another member reads these records again.
        note("commit failed", error.getClass().getSimpleName());
      }
    }
    consumer.close(Duration.ofSeconds(10));
    writeLine("note", "\"note\":\"member ended\"");
  }

  public static void main(String[] args) throws Exception {
    settings = new ObjectMapper().readTree(args[1]);
    stopWhenInputEnds();
    if (args[0].equals("produce")) produce();
    else if (args[0].equals("transact")) transact();
    else member();
    // Exits even if a client still waits for its brokers.
    TimeUnit.MILLISECONDS.sleep(10);
    System.exit(0);
  }
}
