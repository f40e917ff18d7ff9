package memdb.client;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;

/** The rows of a {@link Range} or an {@link IndexQuery}. */
public final class RangeCursor extends Cursor<RangeRow> {
  private final RangeMessages messages;
  private final long timeoutMs;
  /** Null in the main store. */
  private final Fetcher<RangeMessages.Page> inSpace;
  private boolean wantsOnlySpaces;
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
    this(engine, new RangeMessages(Arguments.given("range", range), engine.settings.prefix().bytes(), 0, false),
        new Choices("range", Choices.TIMEOUT, options).timeoutMsOr(engine.settings.timeoutMs()), null);
  }

  RangeCursor(Engine engine, SpacePages pages) {
    this(engine, pages.messages, 0, new Fetcher<>(engine, pages));
  }

  private RangeCursor(Engine engine, RangeMessages messages, long timeoutMs, Fetcher<RangeMessages.Page> inSpace) {
    super(engine);
    this.messages = messages;
    this.timeoutMs = timeoutMs;
    this.inSpace = inSpace;
    rowsLeft = messages.range().limit;
    position = messages.positionOfCursor();
    taken = position;
  }

  RangeCursor onlySpaces() {
    wantsOnlySpaces = true;
    return this;
  }

  /** {@return what {@link Range#after} takes to go on after the last row that was taken; nothing at the end} */
  public Optional<String> cursor() {
    return hasEnded ? Optional.empty() : Optional.of(messages.cursorAt(taken));
  }

  @Override
  void fetch() {
    if (inSpace != null) {
      inSpace.fetch(this::onPage, this::onFailure);
      return;
    }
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
    if (inSpace != null) inSpace.stopFetch();
    else engine.dispatcher.abort(operation);
    operation = null;
  }

  @Override
  void onEnded() {
    if (inSpace != null) inSpace.close();
  }

  @Override
  void onTaken(RangeRow row) {
    taken = messages.positionAfter(row);
    hasEnded = row == lastRow;
  }

  private void onPage(RangeMessages.Page page) {
    if (!messages.advances(page, position)) {
      onFailure(Failures.stuckRange());
      return;
    }
    era = engine.session.era;
    position = page.next();
    List<RangeRow> rows = wantsOnlySpaces
        ? page.rows().stream().filter(row -> row.collection().equals(Optional.of("space"))).toList()
        : page.rows();
    rowsLeft -= rows.size();
    if (page.isLast() && rows.isEmpty()) hasEnded = true;
    else if (page.isLast()) lastRow = rows.get(rows.size() - 1);
    onItems(rows, page.isLast() || rowsLeft == 0);
  }
}
