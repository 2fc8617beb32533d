import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The application of application.ts with Apache Kafka's own clients. */
public final class Application {
  private static final long SEND_PAUSE_MS = 100;
  private static final long POLL_PAUSE_MS = 200;
  private static final long TOPIC_PAUSE_MS = 1000;
  private static final int KEPT_TOPICS = 2;
  private static JsonNode settings;
  private static String name;

  private interface Action {
    void run() throws Exception;
  }

  public static void main(String[] arguments) throws Exception {
    settings = new ObjectMapper().readTree(arguments[0]);
    name = settings.get("name").asText();
    for (Action loop : List.<Action>of(Application::produce, Application::consume, Application::transact, Application::administer)) {
      new Thread(() -> {
        try {
          loop.run();
        } catch (Exception error) {
          error.printStackTrace();
          System.exit(1);
        }
      }).start();
    }
  }

  private static void produce() throws Exception {
    KafkaProducer<String, String> producer = producer(Map.of());
    for (long number = 0; ; number++) {
      String value = Long.toString(number);
      attempt("send", value, () -> producer.send(new ProducerRecord<>(name, value, value)).get());
      Thread.sleep(SEND_PAUSE_MS);
    }
  }

  private static void consume() throws Exception {
    KafkaConsumer<String, String> consumer = subscribe(name + "-reader");
    while (true) {
      nextBatch(consumer).forEach(record -> System.out.println("ok consume " + record.value()));
      attempt("commit", "", consumer::commitSync);
    }
  }

  private static void transact() throws Exception {
    KafkaConsumer<String, String> consumer = subscribe(name + "-copier");
    KafkaProducer<String, String> producer = producer(Map.of("transactional.id", name));
    producer.initTransactions();
    while (true) {
      ConsumerRecords<String, String> records = nextBatch(consumer);
      boolean isCommitted = attempt("transaction", "", () -> {
        producer.beginTransaction();
        records.forEach(record -> producer.send(new ProducerRecord<>(name + "-copies", record.key(), record.value())));
        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
        producer.commitTransaction();
      });
      if (!isCommitted) attempt("abort", "", producer::abortTransaction);
    }
  }

  private static void administer() throws Exception {
    Admin admin = Admin.create(login(Map.of()));
    KafkaProducer<String, String> producer = producer(Map.of());
    Deque<String> created = new ArrayDeque<>();
    for (long number = 0; ; number++) {
      String topic = name + "-" + number;
      if (attempt("create", "", () -> admin.createTopics(List.of(new NewTopic(topic, 1, (short) 3))).all().get())) {
        created.add(topic);
        attempt("first-send", "", () -> producer.send(new ProducerRecord<>(topic, "first")).get());
      }
      if (created.size() > KEPT_TOPICS) attempt("delete", "", () -> admin.deleteTopics(List.of(created.remove())).all().get());
      Thread.sleep(TOPIC_PAUSE_MS);
    }
  }

  private static boolean attempt(String call, String value, Action action) {
    try {
      action.run();
    } catch (Exception error) {
      System.out.println("failed " + call + " " + error + (error.getCause() == null ? "" : ", caused by " + error.getCause()));
      return false;
    }
    System.out.println("ok " + call + " " + value);
    return true;
  }

  private static ConsumerRecords<String, String> nextBatch(KafkaConsumer<String, String> consumer) throws Exception {
    Thread.sleep(POLL_PAUSE_MS);
    while (true) {
      ConsumerRecords<String, String> records = consumer.poll(Duration.ofSeconds(1));
      if (!records.isEmpty()) return records;
    }
  }

  private static KafkaProducer<String, String> producer(Map<String, Object> more) {
    return new KafkaProducer<>(login(more), new StringSerializer(), new StringSerializer());
  }

  private static KafkaConsumer<String, String> subscribe(String group) {
    Map<String, Object> properties = login(Map.of("group.id", group, "auto.offset.reset", "earliest", "enable.auto.commit", false));
    KafkaConsumer<String, String> consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(name));
    return consumer;
  }

  private static Map<String, Object> login(Map<String, Object> more) {
    JsonNode security = settings.get("security");
    String user = "username=" + security.get("username") + " password=" + security.get("password");
    Map<String, Object> properties = new HashMap<>(more);
    properties.put("bootstrap.servers", settings.get("bootstrap").asText());
    properties.put("security.protocol", "SASL_SSL");
    properties.put("sasl.mechanism", security.get("mechanism").asText());
    properties.put("sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required " + user + ";");
    properties.put("ssl.truststore.type", "PEM");
    properties.put("ssl.truststore.location", security.get("ca").asText());
    return properties;
  }
}
