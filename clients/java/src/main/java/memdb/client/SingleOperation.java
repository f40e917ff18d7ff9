package memdb.client;

/** An operation that is one request, which is every operation but a batch. */
final class SingleOperation<T> extends Operation<T> {
  private final Receiver<T> receiver;
  private int hash;
  /** The write's number in {@link WriteOrder}; 0 before its first attempt. */
  private long sequence;

  SingleOperation(Engine engine, Request<T> request, long timeoutMs, Receiver<T> receiver) {
    super(engine, request.kind(), timeoutMs);
    this.request = request;
    this.receiver = receiver;
    if (kind != Request.Kind.OWN) engine.counts.operations++;
  }

  @Override
  void route(Routes routes) {
    Link found;
    if (kind.acts() && !operations.openReads.isEmpty() && !request.target().isCounter()) {
      operations.openReads.readBeforeWrite(routes.hashOf(request.target().name(), false));
    }
    if (isWrite()) {
      hash = routes.hashOf(request.target().name(), false);
      if (sequence == 0) sequence = operations.order.begin(hash);
      else if (lastError != null && !operations.order.isLast(hash, sequence)) {
        operations.fail(this, lastError);
        return;
      }
      found = operations.order.bind(hash, routes, attempts);
    } else if (kind == Request.Kind.READ) {
      found = operations.order.linkForRead(routes.hashOf(request.target().name(), false), routes, attempts);
    } else {
      found = routes.find(request.target(), attempts);
    }
    if (found == null) operations.park(this);
    else operations.sendOrQueue(this, found);
  }

  @Override
  void onAnswer(T answer, Link from) {
    if (kind != Request.Kind.OWN) engine.counts.succeeded++;
    operations.retire(this);
    receiver.succeed(answer);
  }

  @Override
  void report(MemDbException error) {
    if (kind != Request.Kind.OWN) engine.counts.failed(error);
    receiver.fail(error);
  }

  @Override
  void leaveOrder() {
    if (isWrite()) operations.order.unbind(hash);
  }
}
