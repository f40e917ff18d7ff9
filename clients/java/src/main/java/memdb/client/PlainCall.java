package memdb.client;

/** A call that is one operation, unless it writes a key that is known to be serial. */
final class PlainCall<T> extends Call<T> {
  private final Request<T> request;
  private final long timeoutMs;
  private Operation<T> operation;
  private SerialCall<T> withId;

  PlainCall(Engine engine, Request<T> request, long timeoutMs) {
    super(engine);
    this.request = request;
    this.timeoutMs = timeoutMs;
  }

  @Override
  void start() {
    if (engine.dispatcher.takesId(request)) {
      withId = new SerialCall<>(engine, SerialRequest.of(request), timeoutMs);
      withId.isPlain = true;
      withId.startFor(this);
      return;
    }
    operation = new SingleOperation<>(engine, request, timeoutMs, this);
    engine.dispatcher.start(operation);
  }

  @Override
  void abort() {
    if (withId != null) withId.abort();
    else engine.dispatcher.abort(operation);
  }
}
