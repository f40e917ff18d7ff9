package memdb.client;

import java.util.List;

/** The elements of a collection, one page at a time. */
final class CollectionScan<T> extends Cursor<T> {
  private static final int PAGE_ELEMENTS = 512;

  /** {@code next} is the place of the following page, or 0 on the last. */
  record Page<T>(List<T> items, long next) {}

  interface Pages<T> {
    Request<Answer<Page<T>>> request(long place, int count);
  }

  private final Pages<T> pages;
  private final long timeoutMs;
  private long place;
  private int count = PAGE_ELEMENTS;
  /** All pages come from the cluster that answered the first. */
  private int era = Operation.ANY_ERA;
  /** Null while no page is wanted. */
  private Operation<Answer<Page<T>>> operation;

  CollectionScan(Engine engine, Pages<T> pages, long timeoutMs) {
    super(engine);
    this.pages = pages;
    this.timeoutMs = timeoutMs;
  }

  @Override
  void fetch() {
    Receiver<Answer<Page<T>>> receiver = Receiver.soon(engine.loop, this::onAnswer, error -> {
      if (operation != null) onFailure(error);
    });
    operation = new SingleOperation<>(engine, pages.request(place, count), timeoutMs, receiver);
    operation.era = era;
    engine.dispatcher.start(operation);
  }

  @Override
  void stopFetch() {
    engine.dispatcher.abort(operation);
    operation = null;
  }

  private void onAnswer(Answer<Page<T>> answer) {
    if (answer.refusal() == null) {
      onPage(answer.result());
    } else if (answer.refusal().code() == ErrorCode.BATCH_TOO_LARGE && count > 1) {
      // The elements are too long for a page of this many.
      count = (count + 7) / 8;
      fetch();
    } else {
      onFailure(answer.refusal());
    }
  }

  private void onPage(Page<T> page) {
    // Each page must advance, so that a faulty node cannot keep the scan going for ever.
    if (page.next() != 0 && page.next() <= place) {
      String message = "A node answered a scan with a cursor that does not advance.";
      onFailure(new MemDbException(ErrorCode.BAD_REQUEST, message));
      return;
    }
    era = engine.session.era;
    place = page.next();
    onItems(page.items(), place == 0);
  }
}
