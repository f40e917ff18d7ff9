package memdb.client;

/** A call that is one operation. */
final class PlainCall<T> extends Call<T> {
  private final Request<T> request;
  private final long timeoutMs;
  private Operation<T> operation;

  PlainCall(Engine engine, Request<T> request, long timeoutMs) {
    super(engine);
    this.request = request;
    this.timeoutMs = timeoutMs;
  }

  @Override
  void start() {
    operation = new SingleOperation<>(engine, request, timeoutMs, this);
    engine.dispatcher.start(operation);
  }

  @Override
  void abort() {
    engine.dispatcher.abort(operation);
  }
}
