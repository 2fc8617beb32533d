/*
 * Runs the main method of one of Kafka's command-line tools in this JVM, and returns its output and exit code.
 */
import com.fasterxml.jackson.databind.JsonNode;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import org.apache.kafka.common.utils.internals.Exit;

final class Tools {
    private static final int MAX_ATTEMPTS = 60;
    private static final int RETRY_MS = 250;

    /** Ends a tool that calls Exit, instead of the JVM. */
    private static final class Exited extends Error {
        Exited() {
            super("exit", null, false, false);
        }
    }

    private Tools() { }

    /** With "until", repeats the tool until its output matches, because brokers learn of changes after a while. */
    static JsonNode run(JsonNode op) throws Exception {
        Pattern until = Pattern.compile(op.path("until").asText(""));
        for (int attempt = 1; ; attempt++) {
            JsonNode result = runOnce(op);
            if (attempt == MAX_ATTEMPTS || until.matcher(result.get("stdout").asText()).find()) return result;
            Thread.sleep(RETRY_MS);
        }
    }

    private static JsonNode runOnce(JsonNode op) throws Exception {
        List<String> parameters = new ArrayList<>();
        op.get("parameters").forEach(each -> parameters.add(each.asText()));
        ByteArrayOutputStream stdout = new ByteArrayOutputStream();
        ByteArrayOutputStream stderr = new ByteArrayOutputStream();
        PrintStream out = System.out;
        PrintStream err = System.err;
        InputStream in = System.in;
        System.setOut(new PrintStream(stdout, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(stderr, true, StandardCharsets.UTF_8));
        System.setIn(new ByteArrayInputStream(op.path("input").asText("").getBytes(StandardCharsets.UTF_8)));
        // Only the first exit code counts, because a tool may catch Exited and exit again.
        AtomicReference<Integer> exitCode = new AtomicReference<>();
        Exit.Procedure exit = (code, message) -> {
            exitCode.compareAndSet(null, code);
            throw new Exited();
        };
        Exit.setExitProcedure(exit);
        Exit.setHaltProcedure(exit);
        // Some tools close their clients and files in shutdown hooks.
        List<Runnable> hooks = new ArrayList<>();
        Exit.setShutdownHookAdder((name, hook) -> hooks.add(hook));
        int code = 0;
        try {
            Class.forName(op.get("main").asText()).getMethod("main", String[].class).invoke(null, (Object) parameters.toArray(new String[0]));
        } catch (InvocationTargetException error) {
            if (!(error.getCause() instanceof Exited)) {
                error.getCause().printStackTrace();
                code = 1;
            }
        } finally {
            hooks.forEach(Runnable::run);
            System.out.flush();
            System.err.flush();
            System.setOut(out);
            System.setErr(err);
            System.setIn(in);
        }
        if (exitCode.get() != null) code = exitCode.get();
        return Client.JSON.createObjectNode().put("exit", code)
            .put("stdout", stdout.toString(StandardCharsets.UTF_8)).put("stderr", stderr.toString(StandardCharsets.UTF_8));
    }
}
