import java.io.FileInputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Runs inside `sluice test-cluster`. One producer sends between resets, and a new consumer prints what it reads. */
public class AcrossReset {
  public static void main(String[] arguments) throws Exception {
    try (var producer = new KafkaProducer<>(settings(), new StringSerializer(), new StringSerializer())) {
      for (String round : List.of("a", "b", "c")) {
        for (int index = 0; index < 2; index++) producer.send(new ProducerRecord<>("orders", round + index)).get();
        System.out.println(read(2));
        reset();
      }
    }
  }

  private static Properties settings() throws Exception {
    var settings = new Properties();
    try (var file = new FileInputStream(System.getenv("SLUICE_COMMAND_CONFIG"))) {
      settings.load(file);
    }
    return settings;
  }

  private static List<String> read(int count) throws Exception {
    var settings = settings();
    settings.put("group.id", "billing");
    settings.put("auto.offset.reset", "earliest");
    var values = new ArrayList<String>();
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("orders"));
      while (values.size() < count) consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
    }
    return values;
  }

  private static void reset() throws Exception {
    var request = HttpRequest.newBuilder(URI.create(System.getenv("SLUICE_TEST_URL") + "/reset"))
        .header("Authorization", "Bearer " + System.getenv("SLUICE_TEST_TOKEN"))
        .header("Content-Type", "application/json")
        .POST(HttpRequest.BodyPublishers.noBody())
        .build();
    var response = HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() != 200) throw new IllegalStateException(response.body());
  }
}
