package memdb.client;

/**
 * Gives a serial operation its id, and sends attempts ("copies") until one is answered. Nodes recognize them by the id,
 * so that the operation has its effect once (docs/design/serial-keys.md#an-operation-has-its-effect-once).
 */
final class SerialCall<T> extends Call<T> {
  /** An unanswered copy is repeated after this fraction of the remaining time, and COPY_MS_MIN at the earliest. */
  private static final double COPY_PART = 0.4;
  private static final double COPY_MS_MIN = 100;
  /**
   * How often an operation gets a new id because the key has forgotten all ids of that age. Each costs a round trip.
   */
  private static final int FRESH_IDS_MAX = 3;

  private final SerialRequest<T> request;
  private final long timeoutMs;
  private final Loop.Timer pause;
  private double endMs;
  private byte[] id;
  private int freshIds;
  /** An earlier copy may have been applied. */
  private boolean isRepeated;
  private int copies;
  private Operation<T> copy;

  SerialCall(Engine engine, SerialRequest<T> request, long timeoutMs) {
    super(engine);
    this.request = request;
    this.timeoutMs = timeoutMs;
    pause = engine.loop.timer(this::sendCopy);
  }

  @Override
  void start() {
    endMs = engine.loop.nowMs() + timeoutMs;
    id = engine.session.nextOperationId();
    sendCopy();
  }

  @Override
  void abort() {
    if (pause.isSet()) {
      pause.stop();
      failWithId(Failures.abortedUnsent());
    } else {
      engine.dispatcher.abort(copy);
    }
  }

  private void sendCopy() {
    double leftMs = Math.max(1, endMs - engine.loop.nowMs());
    long copyMs = (long) Math.ceil(Math.min(leftMs, Math.max(COPY_MS_MIN, leftMs * COPY_PART)));
    Receiver<T> receiver = Receiver.soon(engine.loop, this::succeed, this::onFailure);
    copy = new SingleOperation<>(engine, request.copy(id, isRepeated, copies++), copyMs, receiver);
    engine.dispatcher.start(copy);
  }

  private void onFailure(MemDbException error) {
    // The second copy is sent at once. Later ones back off, since without a majority each is refused at once.
    double pauseMs = copies == 1 ? 0 : Retry.backoffMs(copies - 2);
    boolean isOver = endMs - engine.loop.nowMs() < Math.max(1, pauseMs);
    if (error.code() == ErrorCode.OPERATION_FORGOTTEN && error.outcome() == Outcome.NOT_APPLIED && !isRepeated) {
      // No node has seen this id, but it is older than all that the key remembers. A newer one is needed.
      if (isOver || ++freshIds > FRESH_IDS_MAX) {
        fail(error);
      } else {
        id = engine.session.nextOperationId();
        sendCopy();
      }
      return;
    }
    if (error.outcome() == Outcome.UNKNOWN && error.isRetryable()) isRepeated = true;
    if (isOver || !isRepeated || !error.isRetryable()) failWithId(error);
    else if (pauseMs == 0) sendCopy();
    else pause.after(pauseMs);
  }

  /** If an earlier copy may have been applied, the outcome is unknown, whatever the answer to the last copy was. */
  private void failWithId(MemDbException error) {
    // Every copy of an add that overflows is refused, so none can have been applied.
    Outcome outcome = isRepeated && error.code() != ErrorCode.COUNTER_OVERFLOW ? Outcome.UNKNOWN : error.outcome();
    String earlier = outcome == error.outcome()
        ? ""
        : "An earlier copy of the operation may have been applied, or may yet be: resolve tells. The last one: ";
    fail(error.ofOperation(request.operationId(id), outcome, earlier + error.getMessage()));
  }
}
