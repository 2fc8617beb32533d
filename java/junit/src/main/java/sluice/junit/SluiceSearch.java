package sluice.junit;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.opentest4j.TestAbortedException;

/**
 * Systematic fault injection for JUnit tests.
 *
 * <pre>{@code SluiceSearch.on(cluster).topic("orders", 1).explore((kafka, run) -> { ... });}</pre>
 *
 * <p>The search itself runs in the cluster's process. This class runs the scenario and the service when asked to.
 */
public final class SluiceSearch {
  private static final int MAX_MESSAGE_LENGTH = 10_000;
  private static final long MAX_CLEANUP_MS = 10_000;
  private static final int MAX_CAUSES = 10;

  /** It runs many times, each time with a new cluster, so it must create all of its own state. */
  @FunctionalInterface
  public interface Scenario {
    void run(SluiceCluster kafka, Run run) throws Exception;
  }

  public record Address(String host, int port) {
    @Override
    public String toString() {
      return host + ":" + port;
    }
  }

  /** The reason is null for a point that was tried. */
  public record Point(String type, String replay, String reason) {}

  public record Exploration(
      List<Point> tried, List<Point> skipped, List<Point> unreached, List<String> warnings, String report) {}

  /** Its cause is the scenario's own exception. */
  public static final class Failure extends AssertionError {
    private static final long serialVersionUID = 1;
    private final String replay;

    private Failure(String message, String replay, Throwable cause) {
      super(message, cause);
      this.replay = replay;
    }

    /** Null if no fault point is to blame. */
    public String replay() {
      return replay;
    }
  }

  private final SluiceCluster cluster;
  private final Map<String, Integer> topics = new HashMap<>();
  private final Map<String, List<String>> skip = new HashMap<>();
  private final Map<String, Object> options = new HashMap<>(Map.of("language", "java", "topics", topics, "skip", skip));
  private final List<Throwable> errors = new ArrayList<>();

  private SluiceSearch(SluiceCluster cluster) {
    this.cluster = cluster;
    // Build tools pipe the output of tests, so they get plain lines.
    with("isTerminal", System.console() != null && System.getenv("TERM") != null && System.getenv("CI") == null);
  }

  /** Each run gets a cluster with the options and the current topics of this one, without their records. */
  public static SluiceSearch on(SluiceCluster cluster) {
    return new SluiceSearch(cluster);
  }

  public SluiceSearch topic(String name, int partitions) {
    topics.put(name, partitions);
    return this;
  }

  /** Runs only this fault point, unless it is null. */
  public SluiceSearch replay(String point) {
    return with("replay", point);
  }

  /** Continues an interrupted search at this fault point, unless it is null. */
  public SluiceSearch startAt(String point) {
    return with("startAt", point);
  }

  public SluiceSearch skipTypes(String... types) {
    skip.put("types", List.of(types));
    return this;
  }

  public SluiceSearch skipGroups(String... groups) {
    skip.put("groups", List.of(groups));
    return this;
  }

  /** Adds opt-in types of fault points. */
  public SluiceSearch include(String... types) {
    return with("include", List.of(types));
  }

  public SluiceSearch maxRuns(int count) {
    return with("maxRuns", count);
  }

  /** The timeout for each run, after which the scenario is interrupted. */
  public SluiceSearch timeoutMs(long ms) {
    return with("timeoutMs", ms);
  }

  /**
   * Runs the scenario on this thread without faults, and then once per fault point.
   *
   * @throws Failure for the first failure that a replay confirms
   */
  public Exploration explore(Scenario scenario) throws IOException, InterruptedException {
    int id = cluster.call("explore", options).asInt();
    Run run = null;
    try {
      while (true) {
        Json step = printOutput(cluster.call("nextRun", Map.of("id", id)));
        String action = step.get("action").asText();
        if (action.equals("wait")) continue;
        if (!action.equals("run")) return verdict(step);
        run = new Run(SluiceCluster.ofRun(step.get("cluster")));
        cluster.call("finishRun", outcome("id", id, run.perform(scenario)));
        run.supervisor.join();
      }
    } finally {
      // JUnit's @Timeout interrupts this thread.
      boolean isInterrupted = Thread.interrupted();
      printOutput(cluster.call("stopExploring", Map.of("id", id)));
      if (run != null) run.supervisor.join();
      if (isInterrupted) Thread.currentThread().interrupt();
    }
  }

  /** One run of the scenario. */
  public final class Run {
    private final SluiceCluster kafka;
    private final Thread supervisor = daemon(null, this::followSteps);
    private volatile Callable<? extends AutoCloseable> start;
    private volatile Throwable serviceError;
    /** The thread of the scenario, until it has returned or has been interrupted for taking too long. */
    private Thread scenarioThread = Thread.currentThread();

    private Run(SluiceCluster kafka) {
      this.kafka = kafka;
    }

    /** Returns the address that the service must use instead of this database or HTTP server. */
    public Address proxy(String host, int port) throws IOException, InterruptedException {
      Json address = kafka.call("proxy", Map.of("host", host, "port", port));
      return new Address(address.get("host").asText(), address.get("port").asInt());
    }

    /**
     * Starts the service, such as a Spring context. After each crash, it is closed and started again on another thread.
     *
     * @return the result of the latest start
     */
    public <T extends AutoCloseable> Supplier<T> start(Callable<T> service) throws IOException, InterruptedException {
      var current = new AtomicReference<T>();
      // The cluster rejects a second service.
      if (start == null) {
        start = () -> {
          T started = Objects.requireNonNull(service.call(), "the start function must return the service");
          current.set(started);
          return started;
        };
      }
      try {
        kafka.call("startService", Map.of());
      } catch (IOException error) {
        throw serviceError == null ? error : new IOException("the service did not start: " + serviceError, serviceError);
      }
      return current::get;
    }

    /** Returns what the scenario has thrown, or null. */
    private Throwable perform(Scenario scenario) throws InterruptedException {
      Throwable error = null;
      supervisor.start();
      try {
        scenario.run(kafka, this);
      } catch (Throwable caught) {
        error = caught;
      }
      synchronized (this) {
        boolean hasTimedOut = scenarioThread == null;
        scenarioThread = null;
        boolean isInterrupted = Thread.interrupted() || isInterruption(error);
        if (isInterrupted && !hasTimedOut) throw new InterruptedException("the search was interrupted");
      }
      if (error instanceof TestAbortedException assumption) throw assumption;
      return error;
    }

    private void followSteps() throws InterruptedException {
      var stops = new HashMap<Integer, CountDownLatch>();
      var hosts = new ArrayList<Thread>();
      try {
        for (String action = "wait"; !action.equals("end"); ) {
          Json step = kafka.call("nextServiceStep", Map.of());
          action = step.get("action").asText();
          if (step.get("instance").isNull()) continue;
          int instance = step.get("instance").asInt();
          if (action.equals("stop")) stops.get(instance).countDown();
          if (!action.equals("start")) continue;
          var stop = new CountDownLatch(1);
          Thread host = daemon(threadsOf(instance), () -> host(instance, stop));
          stops.put(instance, stop);
          hosts.add(host);
          host.start();
        }
      } catch (IOException closed) {
        // The run's control server closes when the run ends.
      }
      synchronized (this) {
        if (scenarioThread != null) scenarioThread.interrupt();
        scenarioThread = null;
      }
      stops.values().forEach(CountDownLatch::countDown);
      for (Thread host : hosts) host.join(MAX_CLEANUP_MS);
    }

    /** The threads that an instance starts inherit this group, which tells the search when one of them dies. */
    private ThreadGroup threadsOf(int instance) {
      return new ThreadGroup("sluice-service-" + instance) {
        @Override
        public void uncaughtException(Thread thread, Throwable error) {
          if (!isCausedByFault(instance, error)) super.uncaughtException(thread, error);
        }
      };
    }

    private boolean isCausedByFault(int instance, Throwable error) {
      // The service's close method may have interrupted this thread.
      Thread.interrupted();
      try {
        return kafka.call("reportServiceError", outcome("instance", instance, error)).asBoolean();
      } catch (IOException | InterruptedException ended) {
        return false;
      }
    }

    @SuppressWarnings("try")
    private void host(int instance, CountDownLatch stop) throws IOException, InterruptedException {
      SluiceCluster.IS_SERVICE.set(true);
      Throwable error = null;
      try (AutoCloseable service = start.call()) {
        kafka.call("finishServiceStep", Map.of("instance", instance));
        stop.await();
      } catch (Throwable caught) {
        serviceError = error = caught;
      }
      // A close method may have left the flag set.
      Thread.interrupted();
      kafka.call("finishServiceStep", outcome("instance", instance, error));
    }
  }

  private interface Task {
    void run() throws IOException, InterruptedException;
  }

  private static Thread daemon(ThreadGroup group, Task task) {
    var thread = new Thread(group, () -> {
      try {
        task.run();
      } catch (IOException | InterruptedException ended) {
        // The run has ended, so nobody waits for the result.
      }
    }, "sluice-search");
    thread.setDaemon(true);
    return thread;
  }

  private SluiceSearch with(String option, Object value) {
    options.put(option, value);
    return this;
  }

  private synchronized Map<String, ?> outcome(String key, int value, Throwable error) {
    if (error == null) return Map.of(key, value);
    errors.add(error);
    String text = error.toString();
    String message = text.substring(0, Math.min(text.length(), MAX_MESSAGE_LENGTH));
    return Map.of(key, value, "error", Map.of("id", errors.size() - 1, "message", message));
  }

  private synchronized Exploration verdict(Json step) {
    var warnings = new ArrayList<String>();
    for (Json warning : step.get("warnings")) warnings.add(warning.asText());
    for (String warning : warnings) System.err.println("WARNING: " + warning);
    if (step.get("action").asText().equals("fail")) {
      Throwable cause = step.get("errorId").isNull() ? null : errors.get(step.get("errorId").asInt());
      throw new Failure(step.get("message").asText(), step.get("replay").asText(), cause);
    }
    String report = step.get("report").asText();
    return new Exploration(points(step, "tried"), points(step, "skipped"), points(step, "unreached"), warnings, report);
  }

  private static List<Point> points(Json step, String status) {
    var points = new ArrayList<Point>();
    for (Json each : step.get(status)) {
      String reason = each.get("reason").asText();
      points.add(new Point(each.get("type").asText(), each.get("replay").asText(), reason));
    }
    return points;
  }

  private static Json printOutput(Json step) {
    System.err.print(step.get("output").asText());
    System.err.flush();
    return step;
  }

  private static boolean isInterruption(Throwable error) {
    for (int depth = 0; error != null && depth < MAX_CAUSES; depth++, error = error.getCause()) {
      if (error instanceof InterruptedException) return true;
    }
    return false;
  }
}
