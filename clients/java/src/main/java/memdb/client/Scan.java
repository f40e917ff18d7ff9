package memdb.client;

import java.util.function.Function;

/** The keys, or the names of the counters, with a prefix. */
final class Scan<T> extends Cursor<T> {
  private final int opcode;
  private final byte[] prefix;
  private final long timeoutMs;
  private final Function<byte[], T> convert;
  private ScanPlace place = ScanPlace.START;
  /** All pages come from the cluster that answered the first. */
  private int era = Operation.ANY_ERA;
  /** Null while no page is wanted. */
  private Operation<ScanPlace.Page> operation;

  Scan(Engine engine, int opcode, byte[] prefix, Option[] options, Function<byte[], T> convert) {
    super(engine);
    this.opcode = opcode;
    this.prefix = Arguments.prefix(engine.settings.prefix().ofListing(prefix));
    this.convert = convert;
    Choices choices = new Choices(opcode == Wire.SCAN ? "keys" : "counters", Choices.TIMEOUT, options);
    timeoutMs = choices.timeoutMsOr(engine.settings.timeoutMs());
  }

  @Override
  void fetch() {
    Receiver<ScanPlace.Page> receiver = Receiver.soon(engine.loop, this::onPage, error -> {
      if (operation != null) onFailure(error);
    });
    operation = new SingleOperation<>(engine, place.request(opcode, prefix), timeoutMs, receiver);
    operation.era = era;
    engine.dispatcher.start(operation);
  }

  @Override
  void stopFetch() {
    engine.dispatcher.abort(operation);
    operation = null;
  }

  private void onPage(ScanPlace.Page page) {
    // Each page must advance, so that a faulty node cannot keep the scan going for ever.
    if (page.next() != null && !page.next().isBehind(place)) {
      String message = "A node answered a scan with a place that is not behind the one asked for.";
      onFailure(new MemDbException(ErrorCode.BAD_REQUEST, message));
      return;
    }
    era = engine.session.era;
    place = page.next();
    onItems(page.keys().stream().map(engine.settings.prefix()::shown).map(convert).toList(), place == null);
  }
}
