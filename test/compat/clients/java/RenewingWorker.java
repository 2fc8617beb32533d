import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Renews the lock of one record while it accepts records of other partitions, in several rounds. It prints "works" if records
 * keep coming, and "stalls" if neither the renewed record nor a new one does. Arguments: the brokers, a topic with three
 * partitions, how to commit (see `commit`), and the seconds without a record that count as a stall.
 */
public class RenewingWorker {
  private static final int PARTITIONS = 3;
  private static final int ROUNDS = 10;
  private static final Duration POLL = Duration.ofMillis(100);

  public static void main(String[] args) throws Exception {
    String topic = args[1];
    Map<String, Object> properties = Map.of("bootstrap.servers", args[0], "group.id", topic,
        "share.acknowledgement.mode", "explicit");
    var consumer = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
    var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", args[0]), new StringSerializer(),
        new StringSerializer());
    consumer.subscribe(List.of(topic));
    for (int round = 0; round < ROUNDS; ) {
      List<ConsumerRecord<String, String>> records = poll(consumer);
      if (records.isEmpty()) {
        // The fetches wait at all brokers now, so their responses meet in the next poll.
        produce(producer, topic);
        Thread.sleep(200);
      } else if (records.stream().allMatch(record -> record.partition() == records.get(0).partition())) {
        records.forEach(consumer::acknowledge);
        consumer.commitSync();
      } else {
        round++;
        commit(consumer, records, args[2]);
        produce(producer, topic);
        if (!receivesAny(consumer, Long.parseLong(args[3]))) end("stalls");
      }
    }
    end("works");
  }

  private static void commit(KafkaShareConsumer<String, String> consumer, List<ConsumerRecord<String, String>> records, String how) {
    consumer.acknowledge(records.get(0), AcknowledgeType.RENEW);
    if (how.equals("apart")) consumer.commitSync();
    records.subList(1, records.size()).forEach(consumer::acknowledge);
    if (how.equals("async")) consumer.commitAsync();
    else consumer.commitSync();
  }

  private static boolean receivesAny(KafkaShareConsumer<String, String> consumer, long seconds) {
    for (long polls = 0; polls < seconds * 1000 / POLL.toMillis(); polls++) {
      List<ConsumerRecord<String, String>> records = poll(consumer);
      if (records.isEmpty()) continue;
      records.forEach(consumer::acknowledge);
      consumer.commitSync();
      return true;
    }
    return false;
  }

  private static List<ConsumerRecord<String, String>> poll(KafkaShareConsumer<String, String> consumer) {
    List<ConsumerRecord<String, String>> records = new ArrayList<>();
    consumer.poll(POLL).forEach(records::add);
    return records;
  }

  private static void produce(KafkaProducer<String, String> producer, String topic) {
    for (int partition = 0; partition < PARTITIONS; partition++) producer.send(new ProducerRecord<>(topic, partition, null, "job"));
    producer.flush();
  }

  private static void end(String outcome) {
    System.out.println(outcome);
    System.exit(0);
  }
}
