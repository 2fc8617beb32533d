import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.SchemaCompatibility.SchemaCompatibilityType;

/** Answers one question for each line, with Apache Avro. Every word of a question and every answer is in hex. */
public class AvroOracle {
  private static final HexFormat HEX = HexFormat.of();

  public static void main(String[] arguments) throws Exception {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    StringBuilder output = new StringBuilder();
    for (String line; (line = input.readLine()) != null; ) {
      List<String> words = new ArrayList<>();
      for (String word : line.split(" ", -1)) words.add(new String(HEX.parseHex(word), StandardCharsets.UTF_8));
      String answer;
      try {
        answer = answer(words.get(0), words.subList(1, words.size()));
      } catch (RuntimeException error) {
        answer = String.valueOf(error.getMessage()).startsWith("Undefined schema") ? "(unknown name)" : "(invalid)";
      }
      output.append(HEX.formatHex(answer.getBytes(StandardCharsets.UTF_8))).append('\n');
    }
    System.out.print(output);
  }

  private static String answer(String question, List<String> words) throws Exception {
    if (question.equals("text")) {
      Schema.Parser parser = parser();
      List<Schema> references = new ArrayList<>();
      for (String text : words.subList(1, words.size())) references.add(parser.parse(text));
      // Avro would take a type that is named "map" for a referenced map, and print a text that lacks its definition.
      var named = List.of(Schema.Type.RECORD, Schema.Type.ENUM, Schema.Type.FIXED);
      references.removeIf(schema -> !named.contains(schema.getType()));
      return parser.parse(words.get(0)).toString(references, false);
    }
    Schema reader = parser().parse(words.get(0));
    Schema writer = parser().parse(words.get(1));
    try {
      var result = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer);
      return result.getType() == SchemaCompatibilityType.COMPATIBLE ? "compatible" : "incompatible";
    } catch (RuntimeException error) {
      // A field matches several others by its aliases.
      return "incompatible";
    }
  }

  private static Schema.Parser parser() {
    return new Schema.Parser().setValidateDefaults(false);
  }
}
