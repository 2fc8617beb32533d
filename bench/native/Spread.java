import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Sends keyed 500 B records, which spread over all partitions of a topic, with the Java producer's defaults. The arguments are the bootstrap
 * servers and the topic. Each line of input is a load, `RATE SECONDS`, and the answer is its records per second, p50 and p99 in ms.
 * The rate is a number, `max`, or `sync` for one record at a time without linger.
 */
public class Spread {
  static final byte[] VALUE = new byte[500];

  public static void main(String[] arguments) throws Exception {
    new Random(1).nextBytes(VALUE);
    try (var producer = producer(arguments[0], Map.of()); var sender = producer(arguments[0], Map.of("linger.ms", 0))) {
      for (var input = new Scanner(System.in); input.hasNext(); ) {
        var rate = input.next();
        var latenciesNs = new ConcurrentLinkedQueue<Long>();
        long startNs = System.nanoTime(), endNs = startNs + (long) (Double.parseDouble(input.next()) * 1e9);
        if (rate.equals("sync")) oneAtATime(sender, arguments[1], endNs, latenciesNs);
        else paced(producer, arguments[1], rate.equals("max") ? 0 : Integer.parseInt(rate), endNs, latenciesNs);
        double seconds = (System.nanoTime() - startNs) / 1e9;
        long[] sorted = latenciesNs.stream().mapToLong(Long::longValue).sorted().toArray();
        System.out.println(sorted.length / seconds + " " + sorted[sorted.length / 2] / 1e6 + " " + sorted[(int) (sorted.length * 0.99)] / 1e6);
      }
    }
  }

  static Producer<byte[], byte[]> producer(String servers, Map<String, Object> settings) {
    var all = new HashMap<>(settings);
    all.put("bootstrap.servers", servers);
    return new KafkaProducer<>(all, new ByteArraySerializer(), new ByteArraySerializer());
  }

  static ProducerRecord<byte[], byte[]> record(String topic) {
    return new ProducerRecord<>(topic, Long.toHexString(ThreadLocalRandom.current().nextLong()).getBytes(), VALUE);
  }

  static void oneAtATime(Producer<byte[], byte[]> sender, String topic, long endNs, Queue<Long> latenciesNs) throws Exception {
    for (long sentNs; (sentNs = System.nanoTime()) < endNs; latenciesNs.add(System.nanoTime() - sentNs)) sender.send(record(topic)).get();
  }

  /** Latency counts from the time at which a record was due. A rate of 0 means no limit. */
  static void paced(Producer<byte[], byte[]> producer, String topic, int rate, long endNs, Queue<Long> latenciesNs) throws Exception {
    var failure = new AtomicReference<Exception>();
    for (long startNs = System.nanoTime(), count = 0, nowNs = startNs; nowNs < endNs; count++, nowNs = System.nanoTime()) {
      long dueNs = rate == 0 ? nowNs : startNs + count * 1_000_000_000L / rate;
      if (dueNs > nowNs + 1_000_000) LockSupport.parkNanos(dueNs - nowNs);
      producer.send(record(topic), (metadata, error) -> {
        if (error == null) latenciesNs.add(System.nanoTime() - dueNs);
        else failure.set(error);
      });
    }
    producer.flush();
    if (failure.get() != null) throw failure.get();
  }
}
