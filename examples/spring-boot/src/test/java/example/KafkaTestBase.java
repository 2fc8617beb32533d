package example;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import sluice.junit.SluiceCluster;

@SpringBootTest
abstract class KafkaTestBase {
  @RegisterExtension
  static final SluiceCluster cluster = new SluiceCluster();

  @Autowired private KafkaListenerEndpointRegistry listeners;
  @Autowired private List<ProducerFactory<?, ?>> producers;

  @DynamicPropertySource
  static void kafka(DynamicPropertyRegistry properties) {
    properties.add("spring.kafka.bootstrap-servers", cluster::bootstrapServers);
  }

  @BeforeEach
  void startListeners() throws Exception {
    for (var listener : listeners.getListenerContainers()) {
      if (listener.isAutoStartup()) listener.start();
    }
    cluster.call("waitForGroup", Map.of("id", "invoicing", "members", 1));
  }

  @AfterEach
  void stopClients() {
    listeners.stop();
    // Waits for unacknowledged records, which would otherwise be retried during the next test.
    producers.forEach(ProducerFactory::reset);
  }
}
