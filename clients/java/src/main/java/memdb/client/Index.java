package memdb.client;

import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The definition of an index over the rows of a table, which are the JSON objects under one prefix of a space. It holds
 * no data, and serves every space. The same table and fields name the same index in TypeScript.
 *
 * <pre>{@code
 * Index byStatus = Index.of("ticket", "status", "openedAt");
 * for (RangeRow row : acme.query(byStatus.by("open").reverse().limit(20))) show(row.value().orElseThrow());
 * }</pre>
 */
public final class Index {
  final String prefix;
  final List<String> fields;
  /** As the nodes know it (protocol/PROTOCOL.md#indexes). */
  final String definition;

  private Index(String prefix, boolean isUnique, List<String> fields) {
    this.prefix = prefix;
    this.fields = fields;
    String names = fields.stream().map(Json::scalar).collect(Collectors.joining(","));
    definition = "[" + Json.scalar(prefix) + (isUnique ? ",1," : ",0,") + names + "]";
  }

  /** {@return the index of the rows under {@code Keys.of(table, id)}} A field is a name, or a path such as {@code owner.id}. */
  public static Index of(String table, String... fields) {
    return ofPrefix(Keys.prefix(Arguments.given("table", table)), fields);
  }

  /** As {@link #of}, for existing keys such as {@code ticket:7}, whose prefix is {@code ticket:}. */
  public static Index ofPrefix(String prefix, String... fields) {
    Arguments.key(Arguments.bytes(prefix));
    Arguments.within("The number of fields", Arguments.given("list of fields", fields).length, 1, 8);
    for (String field : fields) {
      if (List.of(Arguments.given("field", field).split("\\.", -1)).contains("")) {
        throw Failures.badArgument("\"" + field + "\" is no name or path of a field, such as owner.id.");
      }
    }
    return new Index(prefix, false, List.of(fields));
  }

  /** {@return the index with these fields that refuses duplicates} That is another index than this one. */
  public Index unique() {
    return new Index(prefix, true, fields);
  }

  /**
   * {@return the query for the rows whose first fields have these values} A value is a {@code String}, a number, a
   * {@code Boolean}, an {@code Instant}, or {@code (Object) null} for the rows that lack the field.
   */
  public IndexQuery by(Object... values) {
    Arguments.within("The number of values", Arguments.given("list of values", values).length, 0, fields.size());
    return new IndexQuery(this, Arrays.stream(values).map(Json::scalar).toList(), "", "", Range.prefix(prefix));
  }

  /** Shows the definition. */
  @Override
  public String toString() {
    return definition;
  }
}
