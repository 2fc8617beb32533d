import java.io.FileReader;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Works on a queue until it is ended. Arguments: a properties file and the topic. It releases a job that ends with "flaky" twice,
 * and renews the lock of one that ends with "slow" once. It prints a line for each job, after it knows whether the broker has
 * taken the acknowledgement.
 */
public class ShareWorker {
  public static void main(String[] args) throws Exception {
    Properties properties = new Properties();
    properties.load(new FileReader(args[0]));
    properties.put("share.acknowledgement.mode", "explicit");
    var consumer = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(args[1]));
    Set<String> renewed = new HashSet<>();
    while (true) {
      ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
      long receivedMs = System.currentTimeMillis();
      // The client can lose a renewal that shares a commitSync with other acknowledgements: see java-renewals.test.ts.
      var byRenewal = StreamSupport.stream(records.spliterator(), false)
          .collect(Collectors.partitioningBy(record -> typeOf(record, renewed) == AcknowledgeType.RENEW));
      commit(consumer, byRenewal.get(true), renewed, receivedMs);
      commit(consumer, byRenewal.get(false), renewed, receivedMs);
    }
  }

  private static void commit(KafkaShareConsumer<String, String> consumer, List<ConsumerRecord<String, String>> records,
      Set<String> renewed, long receivedMs) {
    if (records.isEmpty()) return;
    for (ConsumerRecord<String, String> record : records) consumer.acknowledge(record, typeOf(record, renewed));
    Map<TopicIdPartition, Optional<KafkaException>> results = consumer.commitSync(Duration.ofSeconds(5));
    for (ConsumerRecord<String, String> record : records) {
      boolean isConfirmed = results.entrySet().stream()
          .anyMatch(each -> each.getKey().partition() == record.partition() && each.getValue().isEmpty());
      System.out.printf("{\"value\":\"%s\",\"count\":%d,\"type\":\"%s\",\"receivedMs\":%d,\"isConfirmed\":%b}%n",
          record.value(), record.deliveryCount().get(), typeOf(record, renewed), receivedMs, isConfirmed);
      if (record.value().endsWith("slow")) renewed.add(record.value());
    }
  }

  private static AcknowledgeType typeOf(ConsumerRecord<String, String> record, Set<String> renewed) {
    if (record.value().endsWith("flaky") && record.deliveryCount().get() <= 2) return AcknowledgeType.RELEASE;
    if (record.value().endsWith("slow") && !renewed.contains(record.value())) return AcknowledgeType.RENEW;
    return AcknowledgeType.ACCEPT;
  }
}
