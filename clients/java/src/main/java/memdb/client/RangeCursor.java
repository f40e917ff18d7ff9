package memdb.client;

import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;

/** The rows of a {@link Range}. */
public final class RangeCursor extends Cursor<RangeRow> {
  private final RangeMessages messages;
  private final long timeoutMs;
  private long rowsLeft;
  /** Where the next page begins. */
  private byte[] position;
  /** The last row of the whole range, once it has arrived. */
  private RangeRow lastRow;
  /** The position after what the program has taken, unless that is everything. */
  private volatile byte[] taken;
  private volatile boolean hasEnded;
  /** All pages come from the cluster that answered the first. */
  private int era = Operation.ANY_ERA;
  /** Null while no page is wanted. */
  private Operation<RangeMessages.Page> operation;

  RangeCursor(Engine engine, Range range, Option[] options) {
    super(engine);
    messages = new RangeMessages(Arguments.given("range", range), engine.settings.prefix().bytes());
    timeoutMs = new Choices("range", Choices.TIMEOUT, options).timeoutMsOr(engine.settings.timeoutMs());
    rowsLeft = range.limit;
    position = messages.positionOfCursor();
    taken = position;
  }

  /** {@return what {@link Range#after} takes to go on after the last row that was taken; nothing at the end} */
  public Optional<String> cursor() {
    return hasEnded ? Optional.empty() : Optional.of(messages.cursorAt(taken));
  }

  @Override
  void fetch() {
    Receiver<RangeMessages.Page> receiver = Receiver.soon(engine.loop, this::onPage, error -> {
      if (operation != null) onFailure(error);
    });
    int partition = ThreadLocalRandom.current().nextInt(Wire.PARTITIONS_MAX);
    operation = new SingleOperation<>(engine, messages.request(position, rowsLeft, partition), timeoutMs, receiver);
    operation.era = era;
    engine.dispatcher.start(operation);
  }

  @Override
  void stopFetch() {
    engine.dispatcher.abort(operation);
    operation = null;
  }

  @Override
  void onTaken(RangeRow row) {
    taken = messages.positionAfter(row);
    hasEnded = row == lastRow;
  }

  private void onPage(RangeMessages.Page page) {
    // Each page must advance, so that a faulty node cannot keep the range going for ever.
    if (!page.isLast() && messages.compare(page.next(), position) < (page.isBuilding() ? 0 : 1)) {
      String message = "A node answered a range with a position that is not behind the one asked for.";
      onFailure(new MemDbException(ErrorCode.BAD_REQUEST, message));
      return;
    }
    era = engine.session.era;
    position = page.next();
    rowsLeft -= page.rows().size();
    if (page.isLast() && page.rows().isEmpty()) hasEnded = true;
    else if (page.isLast()) lastRow = page.rows().get(page.rows().size() - 1);
    onItems(page.rows(), page.isLast() || rowsLeft == 0);
  }
}
