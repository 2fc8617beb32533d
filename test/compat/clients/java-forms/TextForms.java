import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.URIParameter;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.Configuration;
import javax.security.auth.x500.X500Principal;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.JaasContext;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;
import org.apache.kafka.server.authorizer.internals.CidrUtils;

/** Reads one question per line and prints what Java and Kafka answer. All texts are UTF-8 in hexadecimal digits. */
public class TextForms {
    private static final HexFormat HEX = HexFormat.of();

    public static void main(String[] arguments) throws Exception {
        StringBuilder output = new StringBuilder();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = Arrays.stream(line.split(" ", -1))
                .map(word -> new String(HEX.parseHex(word), StandardCharsets.UTF_8))
                .toArray(String[]::new);
            String answer;
            try {
                answer = answer(words);
            } catch (SslPrincipalMapper.NoMatchingRule error) {
                answer = "(no match)";
            } catch (Exception error) {
                answer = "(invalid)";
            }
            output.append(HEX.formatHex(answer.getBytes(StandardCharsets.UTF_8))).append('\n');
        }
        System.out.print(output);
    }

    private static String answer(String[] words) throws Exception {
        switch (words[0]) {
            case "subject":
                return new X500Principal(HEX.parseHex(words[1])).getName();
            case "rules":
                return SslPrincipalMapper.fromRules(words[1]).getName(words[2]);
            case "address":
                return InetAddress.getByName(words[1]).getHostAddress();
            case "subnet":
                return String.valueOf(CidrUtils.isInRange(InetAddress.getByName(words[2]).getHostAddress(), words[1]));
            case "jaas":
                Map<String, Password> config = Map.of("sasl.jaas.config", new Password(words[1]));
                return describe(JaasContext.loadClientContext(config).configurationEntries().get(0));
            case "jaas file":
                Path path = Files.writeString(Files.createTempFile("jaas", ".conf"), words[1]);
                try {
                    Configuration file = Configuration.getInstance("JavaLoginConfig", new URIParameter(path.toUri()));
                    return Arrays.stream(file.getAppConfigurationEntry(words[2]))
                        .map(TextForms::describe)
                        .collect(Collectors.joining(";"));
                } finally {
                    Files.delete(path);
                }
            default:
                throw new AssertionError(words[0]);
        }
    }

    private static String describe(AppConfigurationEntry entry) {
        return entry.getLoginModuleName() + " " + new TreeMap<>(entry.getOptions());
    }
}
