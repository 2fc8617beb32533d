package sluice.junit;

import static java.util.stream.Collectors.joining;

import java.util.Arrays;
import java.util.Collection;
import java.util.HexFormat;
import java.util.Map;

/** Serializes the arguments of a call. */
final class JsonWriter {
  private JsonWriter() {}

  static String write(Object value) {
    return switch (value) {
      case null -> "null";
      case Number _, Boolean _, Json _ -> value.toString();
      case CharSequence text -> quote(text.toString());
      case Object[] array -> write(Arrays.asList(array));
      case Collection<?> elements -> elements.stream().map(JsonWriter::write).collect(joining(",", "[", "]"));
      case Map<?, ?> fields -> fields.entrySet().stream()
          .map(field -> quote(field.getKey().toString()) + ":" + write(field.getValue()))
          .collect(joining(",", "{", "}"));
      default -> throw new IllegalArgumentException(
          "an argument must be a string, number, boolean, list or map, not " + value.getClass().getTypeName());
    };
  }

  private static String quote(String text) {
    var result = new StringBuilder("\"");
    for (char next : text.toCharArray()) {
      if (next == '"' || next == '\\') result.append('\\').append(next);
      else if (next < ' ') result.append("\\u").append(HexFormat.of().toHexDigits(next));
      else result.append(next);
    }
    return result.append('"').toString();
  }
}
