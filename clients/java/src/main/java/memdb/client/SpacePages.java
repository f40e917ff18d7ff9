package memdb.client;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Supplier;

/** The pages of a range or a query in a space: of one moment, or as a transaction sees them. */
final class SpacePages implements Fetcher.Source<RangeMessages.Page> {
  /** While a node keeps the moment, so many bytes are fetched at once. So a smaller range needs its pin only briefly. */
  private static final int READ_AHEAD_BYTES = 16 * 1024 * 1024;
  /** About what a row takes in memory beside its name and value. */
  private static final int ROW_BYTES = 96;

  final RangeMessages messages;
  /** Null for a range of keys. */
  private final IndexQuery query;
  /** Takes a command, and the rows that are still wanted. The first of its replies is the page. */
  private final BiFunction<List<byte[]>, Long, Replies> read;
  /** Null in a transaction. */
  private final Moment moment;
  private byte[] position;
  private long rowsLeft;
  /** Follows the rows that were read before the moment was lost. */
  private MemDbException loss;

  SpacePages(Range range, IndexQuery query, Moment moment, BiFunction<List<byte[]>, Long, Replies> read) {
    messages = RangeMessages.inSpace(Arguments.given("range", range), query);
    this.query = query;
    this.moment = moment;
    this.read = read;
    position = messages.positionOfCursor();
    rowsLeft = range.limit;
  }

  /** The pages outside a transaction. */
  static SpacePages of(Root root, Range range, IndexQuery query, long timeoutMs) {
    Moment moment = new Moment(root, true);
    return new SpacePages(range, query, moment, (command, rows) -> {
      Supplier<Replies> page = () -> {
        Replies replies = range.isSnapshot
            ? moment.read(List.of(command), Moment.keepRest(rows), timeoutMs)
            : root.query(List.of(command), timeoutMs);
        return replies.read(0, reply -> replies);
      };
      return query == null ? page.get() : root.withIndex(query.index, new Deadline(root.engine, timeoutMs), page);
    });
  }

  @Override
  public RangeMessages.Page next() {
    MemDbException lost = loss;
    loss = null;
    if (lost != null) throw lost;
    RangeMessages.Page page = readPage();
    List<RangeRow> rows = new ArrayList<>(page.rows());
    for (long bytes = bytesOf(page); moment != null && moment.isPinned() && bytes < READ_AHEAD_BYTES; bytes += bytesOf(page)) {
      try {
        page = readPage();
        rows.addAll(page.rows());
      } catch (MemDbException error) {
        // After any other failure the next fetch asks for that page again.
        if (error.code() == ErrorCode.SNAPSHOT_LOST) loss = error;
        break;
      }
    }
    return new RangeMessages.Page(rows, page.isLast(), page.next(), false);
  }

  @Override
  public void close() {
    if (moment != null) moment.release();
  }

  private RangeMessages.Page readPage() {
    byte[] request = messages.body(position, rowsLeft);
    List<byte[]> command = query == null ? Words.of("memdb.range", request) : Words.of("memdb.lookup", request, query.words());
    RangeMessages.Page page =
        read.apply(command, rowsLeft).read(0, reply -> messages.page(BodyReader.of(reply.bytes()), rowsLeft));
    if (!messages.advances(page, position)) throw Failures.stuckRange().here();
    position = page.next();
    rowsLeft -= page.rows().size();
    if (page.isLast() || rowsLeft == 0) close();
    return page;
  }

  private static long bytesOf(RangeMessages.Page page) {
    return page.rows().stream()
        .mapToLong(row -> ROW_BYTES + row.name.length + row.bytes().map(value -> value.length).orElse(0)).sum();
  }
}
