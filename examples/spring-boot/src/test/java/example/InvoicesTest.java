package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.kafka.core.KafkaTemplate;

class InvoicesTest extends KafkaTestBase {
  @Autowired KafkaTemplate<String, String> kafka;

  @Test
  void anOrderIsInvoiced() throws Exception {
    kafka.send("orders", "lamp").get();
    assertEquals(List.of("invoice for lamp"), invoices());
  }

  @Test
  void aLostResponseDuplicatesNoInvoice() throws Exception {
    cluster.call("addFault", Map.of("requests", "Produce", "topic", "invoices", "when", "after", "times", 1));
    kafka.send("orders", "desk").get();
    assertEquals(List.of("invoice for desk"), invoices());
  }

  private List<String> invoices() throws Exception {
    cluster.call("waitForGroup", Map.of("id", "invoicing"));
    // The listener commits its offset without waiting until the invoice is acknowledged.
    kafka.flush();
    return cluster.call("waitForRecords", Map.of("topic", "invoices")).findValuesAsText("value");
  }
}
