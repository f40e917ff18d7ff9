package memdb.client;

/** Scans a collection of the main store. Unlike in a space, each page keeps its order among the client's calls. */
final class OwnKeyScan<T> extends Cursor<T> {
  private final CollectionScan<T> scan;
  private final long timeoutMs;
  /** All pages come from the cluster that answered the first. */
  private int era = Operation.ANY_ERA;
  /** Null while no page is wanted. */
  private Operation<Answer<CollectionScan.Page<T>>> operation;

  OwnKeyScan(Engine engine, CollectionScan<T> scan, long timeoutMs) {
    super(engine);
    this.scan = scan;
    this.timeoutMs = timeoutMs;
  }

  @Override
  void fetch() {
    Receiver<Answer<CollectionScan.Page<T>>> receiver = Receiver.soon(engine.loop, this::onAnswer, error -> {
      if (operation != null) onFailure(error);
    });
    CollectionScan.Ask<T> ask = scan.ask();
    operation = new SingleOperation<>(engine, ask.command().query(ask.read()), timeoutMs, receiver);
    operation.era = era;
    engine.dispatcher.start(operation);
  }

  @Override
  void stopFetch() {
    engine.dispatcher.abort(operation);
    operation = null;
  }

  private void onAnswer(Answer<CollectionScan.Page<T>> answer) {
    if (answer.refusal() != null) {
      if (scan.shrinksAfter(answer.refusal())) fetch();
      else onFailure(answer.refusal());
      return;
    }
    try {
      PagedCursor.Page<T> page = scan.take(answer.result());
      era = engine.session.era;
      onItems(page.items(), page.isLast());
    } catch (MemDbException stuck) {
      onFailure(stuck);
    }
  }
}
