package memdb.client;

/** An operation that is one request, which is every operation but a batch. */
final class SingleOperation<T> extends Operation<T> {
  private final Receiver<T> receiver;
  private int hash;
  private boolean isShared;
  /** Whether its first attempt went to another replica than the usual one, which therefore comes next. */
  private boolean wasDiverted;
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
    Request.Target target = request.target();
    if (target.name() == null) {
      sendOrPark(routes.find(target, attempts));
      return;
    }
    hash = routes.hashOf(target.name(), target.isCounter());
    SharedReads sharedReads = operations.sharedReads;
    boolean isRead = kind == Request.Kind.READ;
    Link shared = isRead && !operations.order.hasWriteUnderWay(hash) ? sharedReads.share(this, hash, routes) : null;
    isShared = shared != null;
    if (attempts == 0) wasDiverted = isShared && shared != routes.pick(hash, 0);
    if (isShared) {
      operations.sendOrQueue(this, shared);
      return;
    }
    sharedReads.recall(hash, routes);
    if (kind.acts() && !operations.openReads.isEmpty() && !target.isCounter()) operations.openReads.readBeforeWrite(hash);
    if (kind == Request.Kind.SERIAL && !target.isCounter()) sharedReads.noteSerialWrite(hash);
    if (isWrite()) routeWrite(routes);
    else if (isRead) sendAsUsual(operations.order.linkForRead(hash, routes, wasDiverted ? attempts - 1 : attempts));
    else sendAsUsual(routes.find(target, attempts));
  }

  /** Makes a shared read one of the usual connection; see {@link SharedReads#recall}. */
  void recall(Routes routes) {
    Link former = link;
    Link usual = routes.pick(hash, 0);
    long heard = heardAtCheck;
    operations.unbind(this);
    isShared = false;
    wasDiverted = false;
    if (usual == former) {
      link = former;
      heardAtCheck = heard;
      operations.sharedReads.enterUsual(hash);
      return;
    }
    operations.leaveQueue(this);
    if (state == State.SENT) former.abandon(this);
    sendAsUsual(usual);
  }

  private void routeWrite(Routes routes) {
    if (sequence == 0) sequence = operations.order.begin(hash);
    else if (lastError != null && !operations.order.isLast(hash, sequence)) {
      operations.fail(this, lastError);
      return;
    }
    operations.sharedReads.noteWrite(request.body()[0]);
    sendOrPark(operations.order.bind(hash, routes, attempts));
  }

  private void sendAsUsual(Link found) {
    if (found != null) operations.sharedReads.enterUsual(hash);
    sendOrPark(found);
  }

  private void sendOrPark(Link found) {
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
  boolean hasWriteToItsKeys() {
    return request.target().name() != null && operations.order.hasWriteUnderWay(hash);
  }

  @Override
  void leaveOrder() {
    if (isWrite()) operations.order.unbind(hash);
    else if (isShared) operations.sharedReads.leaveShared(this, hash);
    else if (kind != Request.Kind.OWN && request.target().name() != null) operations.sharedReads.leaveUsual(hash);
  }
}
