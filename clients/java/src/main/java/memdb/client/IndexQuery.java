package memdb.client;

import java.util.List;

/**
 * The rows whose first fields in an {@link Index} have given values, in the order of the further fields and then of
 * their ids. It is immutable: each method returns another query.
 */
public final class IndexQuery {
  final Index index;
  /** Has the direction, the limit and the cursor. */
  final Range range;
  private final List<String> values;
  private final String start;
  private final String end;

  /** Values and bounds are JSON. An empty bound is none. */
  IndexQuery(Index index, List<String> values, String start, String end, Range range) {
    this.index = index;
    this.values = values;
    this.start = start;
    this.end = end;
    this.range = range;
  }

  /** {@return those of the rows whose next field is not below this value} A bound admits only its own type. */
  public IndexQuery start(Object value) {
    return new IndexQuery(index, values, bound(value), end, range);
  }

  /** {@return those of the rows whose next field is below this value} */
  public IndexQuery end(Object value) {
    return new IndexQuery(index, values, start, bound(value), range);
  }

  /** {@return the same rows, beginning with the last} */
  public IndexQuery reverse() {
    return new IndexQuery(index, values, start, end, range.reverse());
  }

  /** {@return at most so many rows} */
  public IndexQuery limit(int rows) {
    return new IndexQuery(index, values, start, end, range.limit(rows));
  }

  /** As {@link Range#after}, for a cursor of the same query, in this client or any other. */
  public IndexQuery after(String cursor) {
    return new IndexQuery(index, values, start, end, range.after(cursor));
  }

  /** As {@link Range#withoutSnapshot}. */
  public IndexQuery withoutSnapshot() {
    return new IndexQuery(index, values, start, end, range.withoutSnapshot());
  }

  List<byte[]> words() {
    return Words.of(index.definition, start, end, values);
  }

  List<byte[]> countCommand() {
    if (range.limit == Long.MAX_VALUE && range.cursor.isEmpty()) return Words.of("memdb.count", words());
    throw Failures.badArgument("count counts all rows of a query, and takes no limit or cursor.");
  }

  /** Ties a cursor to this query. */
  int cursorNumber() {
    return KeyHash.of(Arguments.bytes(index.definition + String.join(",", values)), 0) >>> 2;
  }

  private String bound(Object value) {
    if (values.size() < index.fields.size()) return Json.scalar(Arguments.given("bound", value));
    throw Failures.badArgument("start and end bound the first field that has no value in by, and this query has one for each.");
  }
}
