package memdb.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Reads the JSON of a lock: objects, arrays, strings and numbers. Strings keep their escapes. */
final class Json {
  private static final int DEPTH_MAX = 8;

  private final String text;
  private int at;

  private Json(String text) {
    this.text = text;
  }

  /** Returns a Map, List, String or Double. Throws IllegalArgumentException for any other text. */
  static Object parse(String text) {
    Json json = new Json(text);
    Object value = json.value(0);
    json.require(text.substring(json.at).isBlank());
    return value;
  }

  private Object value(int depth) {
    require(depth < DEPTH_MAX);
    if (takes('{')) return object(depth + 1);
    if (takes('[')) return array(depth + 1);
    if (takes('"')) return string();
    int start = at;
    while (at < text.length() && "+-.0123456789eE".indexOf(text.charAt(at)) >= 0) at++;
    return Double.valueOf(text.substring(start, at));
  }

  private Map<String, Object> object(int depth) {
    Map<String, Object> fields = new HashMap<>();
    while (!takes('}')) {
      require((fields.isEmpty() || takes(',')) && takes('"'));
      String name = string();
      require(takes(':'));
      fields.put(name, value(depth));
    }
    return fields;
  }

  private List<Object> array(int depth) {
    List<Object> items = new ArrayList<>();
    while (!takes(']')) {
      require(items.isEmpty() || takes(','));
      items.add(value(depth));
    }
    return items;
  }

  private String string() {
    int start = at;
    while (at < text.length() && text.charAt(at) != '"') at += text.charAt(at) == '\\' ? 2 : 1;
    require(at < text.length());
    return text.substring(start, at++);
  }

  private boolean takes(char expected) {
    while (at < text.length() && text.charAt(at) <= ' ') at++;
    if (at == text.length() || text.charAt(at) != expected) return false;
    at++;
    return true;
  }

  private void require(boolean holds) {
    if (!holds) throw new IllegalArgumentException("unexpected JSON at " + at);
  }
}
