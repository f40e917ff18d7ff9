package memdb.client;

/** Asks whether a serial operation was applied. A new cluster knows nothing of the former one, so it is not asked. */
final class ResolveCall extends Call<Resolution> {
  private final Request<Resolution> request;
  private final long timeoutMs;
  private Operation<Resolution> operation;

  ResolveCall(Engine engine, Request<Resolution> request, long timeoutMs) {
    super(engine);
    this.request = request;
    this.timeoutMs = timeoutMs;
  }

  @Override
  void start() {
    // The body ends with the id.
    byte[] body = request.body();
    if (engine.session.isOfEarlierEra(new BodyReader(body, body.length - Wire.OPERATION_ID_BYTES, body.length))) {
      succeed(Resolution.UNKNOWN);
      return;
    }
    int era = engine.session.era;
    operation = new SingleOperation<>(engine, request, timeoutMs, Receiver.soon(engine.loop, this::succeed, error -> {
      if (engine.session.era == era) fail(error);
      else succeed(Resolution.UNKNOWN);
    }));
    operation.era = era;
    engine.dispatcher.start(operation);
  }

  @Override
  void abort() {
    engine.dispatcher.abort(operation);
  }
}
