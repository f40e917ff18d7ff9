package memdb.client;

import java.util.List;

/**
 * Decides what happens to an operation between its start and its end: whether it is tried again after a failure, and
 * when it is given up. The rule that nothing here may break: <b>a plain write that was sent is never sent again, unless
 * it was answered not-applied</b>. A late first attempt could replace a newer write of another client.
 */
final class Dispatcher {
  final Operations operations;
  /** Null until the first topology of the cluster has come. */
  Routes routes;
  private final Engine engine;

  Dispatcher(Engine engine) {
    this.engine = engine;
    operations = new Operations(engine.loop, engine.settings.maxQueued());
  }

  void start(Operation<?> operation) {
    engine.connections.heartbeat.testLinksAfterPause();
    operation.follow();
    dispatch(operation);
  }

  /** Sends an internal request of the client on exactly this connection. */
  <T> void ask(Link link, Request<T> request, long timeoutMs, Receiver<T> receiver) {
    Operation<T> operation = new SingleOperation<>(engine, request, timeoutMs, receiver);
    operation.follow();
    operation.link = link;
    link.send(operation);
  }

  void dispatch(Operation<?> operation) {
    if (routes == null) operations.park(operation);
    else if (operation.era == Operation.ANY_ERA || operation.era == engine.session.era) operation.route(routes);
    else operations.fail(operation, Failures.reset());
  }

  /** Routes the parked operations, now that a connection takes requests. */
  void unpark() {
    operations.takeAll(operations.parked).forEach(this::dispatch);
  }

  /** Ends the operations that wait for a connection, once the nodes have refused the access key. */
  void failParked() {
    MemDbException error = Failures.refusedKey(engine.connections.refusalOfKey());
    for (Operation<?> operation : operations.takeAll(operations.parked)) operations.fail(operation, error);
  }

  void abort(Operation<?> operation) {
    boolean isSent = operation.state == Operation.State.SENT;
    if (isSent) operation.link.abandon(operation);
    operations.fail(operation, Failures.aborted(operation.kind, isSent));
  }

  /** {@code sent} are the operations that awaited replies on the link. Those in its queue were never sent. */
  void onConnectionLost(Link link, List<Operation<?>> sent, MemDbException error) {
    List<Operation<?>> unsent = operations.takeAll(link.queue);
    // All are unbound first: a write that is routed again must not follow one that is still bound to this connection.
    unsent.forEach(operations::unbind);
    sent.forEach(operations::unbind);
    for (Operation<?> operation : sent) {
      MemDbException lost = Failures.lostRequest(operation.kind, error);
      if (Retry.mayMove(operation.kind)) retry(operation, lost, 0);
      else operations.fail(operation, lost);
    }
    unsent.forEach(this::dispatch);
  }

  void onRefused(Operation<?> operation, Link link, MemDbException refusal) {
    // Operations since release 0.6.0 have no bit, so only that release's message shows its age.
    boolean isUnknown = (Wire.featureOf(operation.request.opcode()) & ~link.peer.features()) != 0
        || refusal.getMessage().contains("does not know operation");
    boolean isTooOld = isUnknown && !refusal.isRetryable();
    MemDbException error = isTooOld ? Failures.olderNode(link.node(), refusal) : refusal;
    if (operation.overcomes(error)) return;
    ErrorCode code = error.code();
    if (code == ErrorCode.OVERLOADED && operation.kind.isPlain()) link.onOverloaded();
    if (code == ErrorCode.UNAVAILABLE) link.isUnavailable = true;
    if (code == ErrorCode.SHUTTING_DOWN) link.drain();
    if (code == ErrorCode.WRONG_EPOCH || code == ErrorCode.NOT_REPLICA) engine.connections.refresh(link);
    double delayMs = Retry.delayMs(operation.kind, operation.attempts, error, routes == null ? 1 : routes.replicas);
    if (delayMs == Retry.NEVER) operations.fail(operation, error);
    else retry(operation, error, delayMs);
  }

  /** Called at the deadline, at the end of a back-off, and when the node may have gone silent. */
  void onDue(Operation<?> operation) {
    if (engine.loop.nowMs() >= operation.deadlineMs) expire(operation);
    else if (operation.state == Operation.State.BACKING_OFF) start(operation);
    else if (operation.list == operations.parked && engine.connections.isKeyRefused()) failParked();
    else {
      operation.follow();
      if (operation.link != null) leaveIfSilent(operation, operation.link);
    }
  }

  private void leaveIfSilent(Operation<?> operation, Link link) {
    boolean isQueued = operation.state == Operation.State.QUEUED;
    // These expect no prompt reply of their own, so pings and other requests show whether the node is silent.
    boolean goesByOthers = isQueued || operation.kind == Request.Kind.HELD;
    boolean isStuck = !goesByOthers && link.chunks == operation.heardAtCheck && isLastChance(operation);
    operation.heardAtCheck = link.chunks;
    boolean isSilent = goesByOthers ? link.isSilent : link.chunks == operation.heardAt;
    if (!isSilent && !isStuck) return;
    link.isSilent = true;
    if (!Retry.mayMove(operation.kind)) return;
    // The node that it has left was alive, so this read is slow, and would be abandoned at each node in turn.
    if (!goesByOthers && !isStuck && operation.leftLink != null && !operation.leftLink.isSilent) return;
    Link other = routes.any();
    if (other == null || other.isSilent) return;
    if (isQueued) operations.leaveQueue(operation);
    else link.abandon(operation);
    if (!goesByOthers && operation.leftLink == null) operation.leftLink = link;
    retry(operation, Failures.silent(link.address), 0);
  }

  /**
   * Whether a read must now leave a node that has said nothing since its previous check, although the node spoke before
   * that, or the read may just be slow. It does not pass a write to its key.
   */
  private static boolean isLastChance(Operation<?> operation) {
    return Retry.mayMove(operation.kind) && operation.isAtLastCheck() && !operation.hasWriteToItsKeys();
  }

  private void retry(Operation<?> operation, MemDbException error, double delayMs) {
    operations.unbind(operation);
    operation.lastError = error;
    operation.attempts++;
    if (Retry.isTooLate(operation, engine.loop.nowMs() + delayMs)) {
      operations.fail(operation, Failures.gaveUp(error, operation.attempts, operation.timeoutMs));
      return;
    }
    engine.counts.retries++;
    if (delayMs == 0) start(operation);
    else {
      operation.state = Operation.State.BACKING_OFF;
      operation.timer.after(delayMs);
    }
  }

  private void expire(Operation<?> operation) {
    boolean isSent = operation.state == Operation.State.SENT;
    Link link = operation.link;
    if (isSent) link.abandon(operation);
    MemDbException refusal = operation.list == operations.parked ? engine.connections.refusalOfKey() : null;
    MemDbException error;
    if (refusal != null) {
      error = Failures.refusedKey(refusal);
    } else if (!isSent && operation.lastError != null) {
      error = Failures.gaveUp(operation.lastError, operation.attempts, operation.timeoutMs);
    } else if (operation.list == operations.parked) {
      error = Failures.unreachable(operation.timeoutMs, engine.connections.lastError());
    } else {
      error = Failures.timeout(operation.kind, isSent, operation.timeoutMs, link == null ? null : link.node());
    }
    operations.fail(operation, error);
  }
}
