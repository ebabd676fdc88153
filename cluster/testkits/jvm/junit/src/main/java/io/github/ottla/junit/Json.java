package io.github.ottla.junit;

import static java.util.stream.Collectors.joining;

import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Writes arguments, and reads the members of the program's flat objects. A library could clash with the tests' own. */
final class Json {
  private Json() {}

  static String write(Object value) {
    if (value == null || value instanceof Number || value instanceof Boolean) return String.valueOf(value);
    if (value instanceof Duration) return String.valueOf(((Duration) value).toMillis());
    if (value instanceof Collection) return ((Collection<?>) value).stream().map(Json::write).collect(joining(",", "[", "]"));
    if (value instanceof Map) {
      return ((Map<?, ?>) value).entrySet().stream()
          .map(member -> write(member.getKey().toString()) + ":" + write(member.getValue()))
          .collect(joining(",", "{", "}"));
    }
    if (!(value instanceof CharSequence || value instanceof Enum))
      throw new IllegalArgumentException("expects a text, a number, a flag, a Duration, a Collection or a Map, not " + value.getClass());
    return value.toString().chars()
        .mapToObj(c -> c < ' ' || c == '"' || c == '\\' ? String.format("\\u%04x", c) : String.valueOf((char) c))
        .collect(joining("", "\"", "\""));
  }

  /** Null if the member is missing. */
  static String text(String json, String name) {
    Matcher member = Pattern.compile("\"" + name + "\":\"((?:[^\"\\\\]++|\\\\.)*+)\"").matcher(json);
    if (!member.find()) return null;
    return Pattern.compile("\\\\(u....|.)").matcher(member.group(1)).replaceAll(escape -> {
      String code = escape.group(1);
      int letter = code.length() > 1 ? Integer.parseInt(code.substring(1), 16) : "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(code));
      return Matcher.quoteReplacement(String.valueOf((char) letter));
    });
  }

  /** -1 if the member is missing. */
  static long number(String json, String name) {
    Matcher member = Pattern.compile("\"" + name + "\":(\\d+)").matcher(json);
    return member.find() ? Long.parseLong(member.group(1)) : -1;
  }
}
