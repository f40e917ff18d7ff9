package memdb.client;

/**
 * Deletes a counter (docs/design/counters.md#deletions). A survey says whether a serial operation is enough, which
 * takes effect once. Both steps share one time limit, and one place among the calls on the counter.
 */
final class DeleteCounter extends Call<Void> {
  /** Two of the results of a survey. */
  private static final int NOTHING = 0;
  private static final int ONLY_SERIAL_ADDS = 1;

  private final byte[] name;
  private final Consistency consistency;
  private final long timeoutMs;
  private double endMs;
  private Place reserved;
  private Call<?> running;

  DeleteCounter(Engine engine, byte[] name, Consistency consistency, long timeoutMs) {
    super(engine);
    this.name = name;
    this.consistency = consistency;
    this.timeoutMs = timeoutMs;
  }

  @Override
  void start() {
    Routes routes = engine.dispatcher.routes;
    if (routes == null) {
      PlainCall<Void> whole = new PlainCall<>(engine, KeyRequests.counterDelete(consistency.level, name), timeoutMs);
      running = whole;
      whole.startFor(this);
      return;
    }
    endMs = engine.loop.nowMs() + timeoutMs;
    reserved = order().enter(Place.Kind.ALONE, routes.hashOf(name, true));
    Call<Integer> survey = new PlainCall<>(engine, KeyRequests.counterSurvey(consistency.level, name), timeoutMs);
    running = survey;
    order().inPlaceOf(reserved, () -> survey.startInside(this::onSurveyed, this::finish));
  }

  @Override
  void abort() {
    running.abortInside();
  }

  private void onSurveyed(int found) {
    if (found == NOTHING) {
      finish(null);
      return;
    }
    long leftMs = Math.max(1, (long) Math.ceil(endMs - engine.loop.nowMs()));
    Call<Void> deletion = found == ONLY_SERIAL_ADDS
        ? new SerialCall<>(engine, SerialRequest.counterDelete(name, consistency == Consistency.ALL), leftMs)
        : new PlainCall<>(engine, KeyRequests.counterDelete(consistency.level, name), leftMs);
    running = deletion;
    order().inPlaceOf(reserved, () -> deletion.startInside(done -> finish(null), this::finish));
  }

  /** {@code error} is null if the call has succeeded. */
  private void finish(MemDbException error) {
    order().end(reserved, CallOrder.Effect.NONE);
    if (error == null) succeed(null);
    else fail(error);
  }

  private CallOrder order() {
    return engine.dispatcher.operations.order;
  }
}
