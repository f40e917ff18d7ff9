package memdb.client;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Function;

/**
 * Decides what happens to an operation between its start and its end: whether it is tried again after a failure, and
 * when it is given up. The rule that nothing here may break: <b>a plain write is sent again only above the bounds of
 * its earlier attempts, whose answers count only once no attempt can change the key any more</b>
 * (docs/design/quorum.md#repeats). Otherwise a late attempt could hide a newer write of another client.
 */
final class Dispatcher {
  private static final Comparator<Operation<?>> IN_CALL_ORDER = Comparator.comparingLong(operation -> operation.number);

  final Operations operations;
  final SilenceWatch silence;
  /** Null until the first topology of the cluster has come. */
  Routes routes;
  private final Engine engine;

  Dispatcher(Engine engine) {
    this.engine = engine;
    operations = new Operations(engine);
    silence = new SilenceWatch(engine);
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
    if (routes == null) {
      operations.park(operation);
    } else if (operation.era != Operation.ANY_ERA && operation.era != engine.session.era) {
      operations.fail(operation, Failures.reset());
    } else {
      if (operation.isWrite() && operation.window == 0 && engine.settings.repeatWrites()) {
        operation.window = Terms.WINDOW;
      }
      operation.route(routes);
    }
  }

  /** Whether a request is a plain write that should have an operation id, since its key is known to be serial. */
  boolean takesId(Request<?> request) {
    double nowMs = engine.loop.nowMs();
    if (request.kind() != Request.Kind.WRITE || routes == null || !operations.serialKeys.hasAny(nowMs)) return false;
    return request.body()[0] == Consistency.QUORUM.level && engine.settings.repeatWrites()
        && operations.serialKeys.has(routes.hashOf(request.target().name(), false), nowMs);
  }

  /** Routes the parked operations, now that there are routes, or a connection takes requests. */
  void unpark() {
    List<Operation<?>> parked = operations.takeAll(operations.parked);
    parked.sort(IN_CALL_ORDER);
    parked.forEach(this::dispatch);
  }

  /** The turn of an operation that has waited for earlier calls may have come. */
  void onTurn(Operation<?> operation) {
    Runnable heldAnswer = operation.waitsAt.heldAnswer;
    operations.leaveQueue(operation);
    if (heldAnswer == null) start(operation);
    else heldAnswer.run();
  }

  /** The cluster has restarted without its data. The calls that wait for others queue anew. */
  void onReset() {
    for (Operation<?> operation : operations.order.clear()) {
      operations.leaveQueue(operation);
      operations.park(operation);
    }
  }

  /** Ends the operations that wait for a connection, once the nodes have refused the access key. */
  void failParked() {
    MemDbException error = Failures.refusedKey(engine.connections.refusalOfKey());
    for (Operation<?> operation : operations.takeAll(operations.parked)) operations.fail(operation, error);
  }

  void abort(Operation<?> operation) {
    if (operation.isRetired) return;
    boolean isSent = operation.state == Operation.State.SENT;
    if (isSent) operation.link.abandon(operation);
    operations.fail(operation, Failures.aborted(operation.kind, isSent));
  }

  /** {@code sent} are the operations that awaited replies on the link. Those in its queue were never sent. */
  void onConnectionLost(Link link, List<Operation<?>> sent, MemDbException error) {
    silence.forget(link);
    takeBack(link, sent, operations.takeAll(link.queue), error);
  }

  /** Takes back from a node that is to be avoided what another node can do. Its connection stays open. */
  void leave(Link avoided) {
    if (!avoided.isAvoided() || routes == null) return;
    List<Operation<?>> sent = new ArrayList<>();
    for (Operation<?> operation : avoided.awaited()) {
      if (operation.isRetired || !hasOtherNode(operation) || Retry.isTooLate(operation, engine.loop.nowMs())) continue;
      if (operation.caller != null) operation.caller.onNodeLeft();
      else if (operation.isPlainAdd()) operation.places().forEach(operations.order::strand);
      else if (operation.isRepeatable() && !(avoided.isSilent && operation.isMerelySlow())) sent.add(operation);
    }
    for (Operation<?> operation : sent) {
      if (avoided.isSilent && operation.leftLink == null) operation.leftLink = avoided;
    }
    List<Operation<?>> unsent = avoided.queue.filter(this::hasOtherNode);
    unsent.forEach(operations::leaveQueue);
    takeBack(avoided, sent, unsent, null);
  }

  private boolean hasOtherNode(Operation<?> operation) {
    if (operation.isBound()) return false;
    Request.Target target = operation.request.target();
    Link other = target == null || target.name() != null ? routes.pick(operation.hash, 0) : routes.find(target, 1);
    return other != null && !other.isAvoided();
  }

  /**
   * Sends again or fails the operations that have left a connection. {@code sent} have no answer. If {@code loss} is
   * null, the connection stays open.
   */
  private void takeBack(Link link, List<Operation<?>> sent, List<Operation<?>> unsent, MemDbException loss) {
    Function<Operation<?>, MemDbException> errorOf = operation ->
        loss == null ? Failures.silent(link.address, operation.kind) : Failures.lostRequest(operation.kind, loss);
    List<Operation<?>> all = new ArrayList<>(sent);
    all.addAll(unsent);
    all.sort(IN_CALL_ORDER);
    // First all come back, so that none follows another to that connection, and each knows which are in doubt.
    all.forEach(operations::unbind);
    for (Operation<?> operation : sent) {
      LateReply late = operation.window == 0 ? null : operations.giveUp(operation);
      if (loss == null) link.abandon(operation, late);
      else if (late != null) late.onLost();
    }
    for (Operation<?> operation : sent) {
      if (!operation.isRepeatable()) operations.fail(operation, errorOf.apply(operation));
    }
    for (Operation<?> operation : all) {
      if (operation.isRetired) continue;
      if (operation.state == Operation.State.SENT) retry(operation, errorOf.apply(operation), 0);
      else dispatch(operation);
    }
  }

  void onRefused(Operation<?> operation, Link link, MemDbException error) {
    if (operation.overcomes(error)) return;
    ErrorCode code = error.code();
    if (code == ErrorCode.OVERLOADED && operation.kind.isPlain()) link.onOverloaded();
    if (code == ErrorCode.UNAVAILABLE) link.isUnavailable = true;
    if (code == ErrorCode.SHUTTING_DOWN) link.drain();
    if (code == ErrorCode.WRONG_EPOCH || code == ErrorCode.NOT_REPLICA) engine.connections.refresh(link);
    if (code == ErrorCode.CONNECTION_LOST && error.outcome() == Outcome.UNKNOWN && operation.caller != null) {
      operation.caller.stays++;
    }
    boolean isBounded = operation.window != 0 && Retry.mayRepeat(operation, error);
    if (isBounded && error.outcome() == Outcome.UNKNOWN) operations.giveUp(operation).onLost();
    // Another repeat, or a node's restart, has raised the clocks. The reply has shown how far.
    if (isBounded && code == ErrorCode.CLOCK_AHEAD && engine.session.counter >= operation.terms.bound()) {
      operation.window = Math.min(2 * operation.window, Terms.WINDOW_MAX);
      operation.stays++;
      retry(operation, error, 0);
      return;
    }
    double delayMs = Retry.delayMs(operation, error, routes == null ? 1 : routes.replicas);
    if (delayMs != Retry.NEVER) {
      retry(operation, error, delayMs);
    } else if (operation instanceof SingleOperation<?> write && write.place != null && write.place.attempts != null) {
      write.place.attempts.onLastError(error);
      operations.unbind(write);
      write.onTried(error);
      start(write);
    } else {
      operations.fail(operation, error);
    }
  }

  /** Called at the deadline, at the end of a back-off, and when the node may have gone silent. */
  void onDue(Operation<?> operation) {
    if (engine.loop.nowMs() >= operation.deadlineMs) expire(operation);
    else if (operation.state == Operation.State.BACKING_OFF) start(operation);
    else if (operation.list == operations.parked && engine.connections.isKeyRefused()) failParked();
    else {
      operation.follow();
      if (operation.waitsAt != null && operation.isPlainAdd()) operations.order.letPass(operation.waitsAt);
      if (operation instanceof SingleOperation<?> write && write.makesNoMoreAttempts()) {
        // It could not be sent again anyway, so the later calls on its key need not time out behind it.
        if (Retry.isTooLate(write, engine.loop.nowMs())) operations.order.end(write.place, CallOrder.Effect.NONE);
      }
      if (operation.link != null) leaveIfSilent(operation, operation.link);
    }
  }

  /** Finds a silent node that has spoken since the request was sent. */
  private void leaveIfSilent(Operation<?> operation, Link link) {
    boolean isQueued = operation.state == Operation.State.QUEUED;
    // These expect no prompt reply of their own, so pings and other requests show whether the node is silent.
    boolean goesByOthers = isQueued || operation.kind == Request.Kind.HELD;
    boolean isStuck = !goesByOthers && link.chunks == operation.heardAtCheck && isLastChance(operation);
    operation.heardAtCheck = link.chunks;
    boolean isSilent = goesByOthers ? link.isSilent : link.chunks == operation.heardAt;
    if (!isSilent && !isStuck) return;
    link.isSilent = true;
    if (!isQueued && !operation.isRepeatable() && operation.caller == null) {
      operation.places().forEach(operations.order::strand);
    }
    if (!Retry.mayMove(operation)) return;
    // The node that it has left was alive, so this read is slow, and would be abandoned at each node in turn.
    if (!goesByOthers && !isStuck && operation.leftLink != null && !operation.leftLink.isSilent) return;
    Link other = routes.any();
    if (other == null || other.isSilent) return;
    if (isQueued) operations.leaveQueue(operation);
    else link.abandon(operation);
    if (!goesByOthers && operation.leftLink == null) operation.leftLink = link;
    retry(operation, Failures.silent(link.address, operation.kind), 0);
  }

  /**
   * Whether a read must now leave a node that has said nothing since its previous check, although the node spoke before
   * that, or the read may just be slow. It does not pass a write to its key.
   */
  private static boolean isLastChance(Operation<?> operation) {
    return Retry.mayMove(operation) && operation.isAtLastCheck()
        && operation.places().stream().noneMatch(Place::isEarly);
  }

  private void retry(Operation<?> operation, MemDbException error, double delayMs) {
    operations.unbind(operation);
    operation.onTried(error);
    operation.attempts++;
    if (Retry.isTooLate(operation, engine.loop.nowMs() + delayMs)) {
      operations.fail(operation, Failures.gaveUp(error, operation.attempts, operation.timeoutMs));
      return;
    }
    engine.counts.retries++;
    operation.state = Operation.State.BACKING_OFF;
    if (delayMs == 0) start(operation);
    else operation.timer.after(delayMs);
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
    } else if (operation.state == Operation.State.WAITING) {
      error = Failures.behindEarlierCall(operation.timeoutMs);
    } else {
      error = Failures.timeout(operation.kind, isSent, operation.timeoutMs, link == null ? null : link.node());
    }
    operations.fail(operation, error);
  }
}
