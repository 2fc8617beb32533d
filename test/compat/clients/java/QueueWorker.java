import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;

/**
 * A member of a share group. Its argument and output are those of share_worker.py. It also renews the lock of each record
 * whose value begins with "slow" once, and takes at most five records at a time.
 */
public class QueueWorker {
  private static Properties properties(JsonNode options) {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", options.get("address").asText());
    properties.put("group.id", options.get("group").asText());
    properties.put("client.id", "java");
    properties.put("share.acknowledgement.mode", "explicit");
    properties.put("share.acquire.mode", "record_limit");
    properties.put("max.poll.records", "5");
    properties.put("key.deserializer", "org.apache.kafka.common.serialization.StringDeserializer");
    properties.put("value.deserializer", "org.apache.kafka.common.serialization.StringDeserializer");
    properties.put("security.protocol", "SASL_SSL");
    properties.put("sasl.mechanism", options.get("mechanism").asText());
    properties.put("sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username="
        + options.get("username") + " password=" + options.get("password") + ";");
    properties.put("ssl.truststore.type", "PEM");
    properties.put("ssl.truststore.location", options.get("ca").asText());
    return properties;
  }

  private static AcknowledgeType decide(String value, int deliveryCount) {
    if (value.startsWith("bad")) return AcknowledgeType.REJECT;
    return value.startsWith("flaky") && deliveryCount == 1 ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
  }

  public static void main(String[] args) throws Exception {
    JsonNode options = Client.JSON.readTree(args[0]);
    Thread main = Thread.currentThread();
    AtomicBoolean isClosing = new AtomicBoolean();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      isClosing.set(true);
      try {
        main.join(20_000);
      } catch (InterruptedException error) {
        Thread.currentThread().interrupt();
      }
    }));
    Set<String> renewed = new HashSet<>();
    try (KafkaShareConsumer<String, String> consumer = new KafkaShareConsumer<>(properties(options))) {
      consumer.subscribe(List.of(options.get("topic").asText()));
      while (!isClosing.get()) {
        List<ConsumerRecord<String, String>> others = new ArrayList<>();
        for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(200))) {
          if (record.value().startsWith("slow") && renewed.add(record.value())) consumer.acknowledge(record, AcknowledgeType.RENEW);
          else others.add(record);
        }
        // The client can lose a renewal that shares a commitSync with other acknowledgements: see java-renewals.test.ts.
        consumer.commitSync();
        for (ConsumerRecord<String, String> record : others) {
          int deliveryCount = record.deliveryCount().orElseThrow();
          AcknowledgeType type = decide(record.value(), deliveryCount);
          System.out.println(record.value() + " " + deliveryCount + " " + type.name().toLowerCase(Locale.ROOT));
          consumer.acknowledge(record, type);
        }
        consumer.commitSync();
      }
    }
  }
}
