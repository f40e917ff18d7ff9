package memdb.client;

/** A call that is one command which only reads. */
final class QueryCall<T> extends Call<T> {
  private final Request<Answer<T>> request;
  private final long timeoutMs;
  private Operation<Answer<T>> operation;

  QueryCall(Engine engine, Request<Answer<T>> request, long timeoutMs) {
    super(engine);
    this.request = request;
    this.timeoutMs = timeoutMs;
  }

  @Override
  void start() {
    Receiver<Answer<T>> receiver = Receiver.soon(engine.loop, answer -> answer.deliverTo(this), this::fail);
    operation = new SingleOperation<>(engine, request, timeoutMs, receiver);
    engine.dispatcher.start(operation);
  }

  @Override
  void abort() {
    engine.dispatcher.abort(operation);
  }
}
