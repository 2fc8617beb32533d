import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import javax.jms.BytesMessage;
import javax.jms.MessageConsumer;
import javax.jms.MessageProducer;
import javax.jms.Queue;
import javax.jms.Session;
import org.apache.activemq.ActiveMQConnection;
import org.apache.activemq.ActiveMQConnectionFactory;

/**
 * Runs one producer or one consumer of a durable queue, with the Java client of the queue and its default settings.
 * Messages are persistent and sent one by one. ActiveMQ's client waits for each response, and RabbitMQ's for none. The
 * measurement of a producer ends when the broker has all messages. Consumers acknowledge automatically.
 *
 * <p>usage: Queues rabbitmq|activemq produce|consume PORT QUEUE WARM COUNT BYTES
 *
 * <p>prints: messages seconds (without the warm-up)
 */
public final class Queues {
  private static final long TIMEOUT_SECONDS = 280;

  private final int port;
  private final String queue;
  private final long warmUpMessages;
  private final long count;
  private final byte[] body;

  private Queues(String[] args) {
    port = Integer.parseInt(args[2]);
    queue = args[3];
    warmUpMessages = Long.parseLong(args[4]);
    count = Long.parseLong(args[5]);
    body = new byte[Integer.parseInt(args[6])];
  }

  public static void main(String[] args) throws Exception {
    Queues run = new Queues(args);
    double seconds =
        switch (args[0] + " " + args[1]) {
          case "rabbitmq produce" -> run.produceToRabbit();
          case "rabbitmq consume" -> run.consumeFromRabbit();
          case "activemq produce" -> run.produceToActive();
          case "activemq consume" -> run.consumeFromActive();
          default -> throw new IllegalArgumentException(args[0] + " " + args[1]);
        };
    System.out.printf("%d %.6f%n", run.count, seconds);
    System.exit(0);
  }

  private interface Step {
    void run() throws Exception;
  }

  private static double seconds(Step step) throws Exception {
    long from = System.nanoTime();
    step.run();
    return (System.nanoTime() - from) / 1e9;
  }

  /** Measures the time from the end of the warm-up to the last message. */
  private final class ArrivalTimer {
    private final AtomicLong received = new AtomicLong();
    private final CountDownLatch complete = new CountDownLatch(1);
    private volatile long from = System.nanoTime();
    private volatile long to;

    void countMessage() {
      long index = received.incrementAndGet();
      if (index == warmUpMessages) from = System.nanoTime();
      if (index == warmUpMessages + count) {
        to = System.nanoTime();
        complete.countDown();
      }
    }

    double seconds() throws InterruptedException {
      if (!complete.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        throw new IllegalStateException("only " + received.get() + " of " + (warmUpMessages + count) + " messages arrived");
      }
      return (to - from) / 1e9;
    }
  }

  private Channel openRabbitChannel() throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setHost("127.0.0.1");
    factory.setPort(port);
    Connection connection = factory.newConnection();
    Channel channel = connection.createChannel();
    channel.queueDeclare(queue, true, false, false, null);
    return channel;
  }

  private double produceToRabbit() throws Exception {
    Channel channel = openRabbitChannel();
    AMQP.BasicProperties persistent = MessageProperties.MINIMAL_PERSISTENT_BASIC;
    long[] expected = {0};
    Step[] steps = new Step[2];
    for (int step = 0; step < 2; step++) {
      long messages = step == 0 ? warmUpMessages : count;
      steps[step] =
          () -> {
            for (long sent = 0; sent < messages; sent++) channel.basicPublish("", queue, persistent, body);
            expected[0] += messages;
            while (channel.messageCount(queue) < expected[0]) Thread.sleep(1);
          };
    }
    steps[0].run();
    return seconds(steps[1]);
  }

  private double consumeFromRabbit() throws Exception {
    ArrivalTimer arrivals = new ArrivalTimer();
    openRabbitChannel().basicConsume(queue, true, (tag, delivery) -> arrivals.countMessage(), tag -> {});
    return arrivals.seconds();
  }

  private ActiveMQConnection openActiveConnection() throws Exception {
    String address = "tcp://127.0.0.1:" + port;
    ActiveMQConnection connection = (ActiveMQConnection) new ActiveMQConnectionFactory(address).createConnection();
    connection.start();
    return connection;
  }

  private double produceToActive() throws Exception {
    ActiveMQConnection connection = openActiveConnection();
    Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
    Queue destination = session.createQueue(queue);
    MessageProducer producer = session.createProducer(destination);
    Step[] steps = new Step[2];
    for (int step = 0; step < 2; step++) {
      long messages = step == 0 ? warmUpMessages : count;
      steps[step] =
          () -> {
            for (long sent = 0; sent < messages; sent++) {
              BytesMessage message = session.createBytesMessage();
              message.writeBytes(body);
              producer.send(message);
            }
          };
    }
    steps[0].run();
    return seconds(steps[1]);
  }

  private double consumeFromActive() throws Exception {
    ArrivalTimer arrivals = new ArrivalTimer();
    Session session = openActiveConnection().createSession(false, Session.AUTO_ACKNOWLEDGE);
    MessageConsumer consumer = session.createConsumer(session.createQueue(queue));
    consumer.setMessageListener(message -> arrivals.countMessage());
    return arrivals.seconds();
  }
}
