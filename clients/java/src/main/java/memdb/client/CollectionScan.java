package memdb.client;

import java.util.List;
import java.util.function.Function;

/** The elements of a collection, one page at a time. */
final class CollectionScan<T> implements Fetcher.Source<PagedCursor.Page<T>> {
  private static final int PAGE_ELEMENTS = 512;

  /** {@code next} is the place of the following page, or 0 on the last. */
  record Page<T>(List<T> items, long next) {}

  record Ask<T>(Command<?> command, Function<Resp, Page<T>> read) {}

  interface Pages<T> {
    Ask<T> ask(long place, int count);
  }

  private final Home home;
  private final Pages<T> pages;
  private final long timeoutMs;
  private long place;
  private int count = PAGE_ELEMENTS;

  CollectionScan(Home home, Pages<T> pages, long timeoutMs) {
    this.home = home;
    this.pages = pages;
    this.timeoutMs = timeoutMs;
  }

  @Override
  public PagedCursor.Page<T> next() {
    for (;;) {
      try {
        Ask<T> ask = ask();
        return take(home.query(ask.command(), ask.read(), timeoutMs).await());
      } catch (MemDbException error) {
        if (!shrinksAfter(error)) throw error;
      }
    }
  }

  Ask<T> ask() {
    return pages.ask(place, count);
  }

  /** Whether the elements were too long for a page of this many, so that the next page has fewer. */
  boolean shrinksAfter(MemDbException error) {
    if (error.code() != ErrorCode.BATCH_TOO_LARGE || count == 1) return false;
    count = (count + 7) / 8;
    return true;
  }

  /** Each page must advance, so that a faulty node cannot keep the scan going for ever. Throws MemDbException. */
  PagedCursor.Page<T> take(Page<T> page) {
    if (page.next() != 0 && page.next() <= place) {
      throw new MemDbException(ErrorCode.BAD_REQUEST, "A node answered a scan with a cursor that does not advance.");
    }
    place = page.next();
    return new PagedCursor.Page<>(page.items(), place == 0);
  }
}
