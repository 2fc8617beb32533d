import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.Network;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/**
 * Starts an image with a Kafka module of Testcontainers, and prints a record that went through it in a transaction.
 * Arguments: the image and the module.
 */
public class StartContainer {
    public static void main(String[] args) throws Exception {
        DockerImageName image = DockerImageName.parse(args[0]);
        DockerImageName confluent = image.asCompatibleSubstituteFor("confluentinc/cp-kafka");
        switch (args[1]) {
            case "apache" -> {
                var container = new KafkaContainer(image.asCompatibleSubstituteFor("apache/kafka"));
                use(container, container::getBootstrapServers);
            }
            case "confluent" -> {
                var container = new ConfluentKafkaContainer(confluent).withListener("kafka:19092").withNetwork(Network.newNetwork());
                use(container, container::getBootstrapServers);
            }
            case "deprecated", "deprecated-kraft" -> {
                var container = new org.testcontainers.containers.KafkaContainer(confluent);
                if (args[1].endsWith("kraft")) container.withKraft();
                use(container, container::getBootstrapServers);
            }
            default -> throw new IllegalArgumentException(args[1]);
        }
    }

    private static void use(GenericContainer<?> container, Supplier<String> servers) {
        container.start();
        Map<String, Object> producing = Map.of("bootstrap.servers", servers.get(), "transactional.id", "test");
        try (var producer = new KafkaProducer<>(producing, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("greetings", "hello"));
            producer.commitTransaction();
        }
        Map<String, Object> consuming =
            Map.of("bootstrap.servers", servers.get(), "group.id", "test", "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(consuming, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("greetings"));
            ConsumerRecords<String, String> records = ConsumerRecords.empty();
            while (records.isEmpty()) records = consumer.poll(Duration.ofSeconds(1));
            System.out.println(records.iterator().next().value());
        }
        // The module removes its containers when the JVM ends, and the test wants to look at this one.
        Runtime.getRuntime().halt(0);
    }
}
