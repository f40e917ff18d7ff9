package memdb.client;

import java.util.List;

/** An operation that is one request, which is every operation but the frames of a batch. */
final class SingleOperation<T> extends Operation<T> {
  /** Its place in {@link CallOrder}; null if it has none. A serial call keeps its own from attempt to attempt. */
  Place place;
  private final Receiver<T> receiver;
  /** The keys of a batch are counted by the batch. */
  private final boolean isCounted;
  /** What the last reply to a read has shown; null if that read overlaps with no other call. */
  private ReadVersion version;

  SingleOperation(Engine engine, Request<T> request, long timeoutMs, Receiver<T> receiver) {
    this(engine, request, timeoutMs, receiver, request.kind() != Request.Kind.OWN);
  }

  SingleOperation(Engine engine, Request<T> request, long timeoutMs, Receiver<T> receiver, boolean isCounted) {
    super(engine, request.kind(), timeoutMs);
    this.request = request;
    this.receiver = receiver;
    this.isCounted = isCounted;
    if (isCounted) engine.counts.operations++;
  }

  @Override
  void route(Routes routes) {
    Request.Target target = request.target();
    if (isBound()) {
      Link own = routes.ofNode(target.node());
      if (own != null) operations.sendOrQueue(this, own);
      else operations.fail(this, Failures.at(target.node(), ErrorCode.UNAVAILABLE, "The node is not connected.", null));
      return;
    }
    if (target.name() == null) {
      operations.sendInTurn(this, null, routes.find(target, skip()));
      return;
    }
    hash = routes.hashOf(target.name(), target.isCounter());
    if (kind == Request.Kind.SERIAL && !target.isCounter()) operations.sharedReads.noteSerialWrite(hash);
    boolean isOrdered = !isUrgent && request.opcode() != Wire.SPACE_QUERY && request.opcode() != Wire.SPACE_EXECUTE;
    if (role == Role.MAIN && isOrdered && !makesNoMoreAttempts()) enter(target);
    // The key of a serial write that is in doubt tells whether a later one has passed it.
    if (place != null && place.isPassed && lastError != null && place.kind == Place.Kind.SERIAL && !place.isInDoubt) {
      operations.fail(this, lastError);
      return;
    }
    if (isWrite() && place != null && operations.cover(this)) return;
    if (place != null && place.attempts != null && !needsAttempt(place.attempts)) return;
    // A hedge has no place of its own, but must not pass the later writes either.
    if (caller != null && caller.place != null) {
      long followedUpTo = operations.order.followedUpTo(caller.place, caller.sequence);
      // A bound tells the node that the policy lru may evict the value.
      long bound = caller.isPlain ? Wire.COUNTER_MAX : Terms.NONE;
      terms = new Terms(bound, 0, Terms.NONE, followedUpTo, caller.place.predecessor());
    }
    Link usual = routes.pick(hash, target.skip() + skip());
    Link shared = kind == Request.Kind.READ && place.isFirst() ? operations.sharedReads.pick(this, routes) : null;
    // The usual replica comes next.
    if (shared != null) stays = shared == usual ? 0 : 1;
    operations.sendInTurn(this, place, shared == null ? usual : shared);
  }

  private void enter(Request.Target target) {
    if (caller != null) place = caller.place;
    if (place != null && place.line != null) return;
    if (isWrite()) place = operations.enterWrite(target.name(), hash, request.body()[0]);
    else if (request.opcode() == Wire.COUNTER_DELETE || request.opcode() == Wire.COUNTER_SURVEY) {
      place = operations.order.enter(Place.Kind.ALONE, hash);
    } else if (!kind.acts()) place = operations.order.enter(Place.Kind.READ, hash);
    else place = operations.order.enter(target.isCounter() ? Place.Kind.COMMUTING : Place.Kind.SERIAL, hash);
    if (caller != null) caller.place = place;
    if (isWrite() && !place.isFirst() && place.earlier.kind == Place.Kind.WRITE) {
      operations.serialKeys.onOverlap(hash, engine.loop.nowMs());
    }
  }

  @Override
  EarlierAttempts earlierAttempts() {
    return place == null ? null : place.attempts;
  }

  /** Ends a queued repeat whose first attempt has been acknowledged meanwhile. Returns whether it did. */
  boolean endIfApplied() {
    if (earlierAttempts() == null || place.attempts.result() != EarlierAttempts.Result.APPLIED) return false;
    succeed(null);
    return true;
  }

  /** Whether this is a plain write that only waits for the answers to its earlier attempts. */
  boolean makesNoMoreAttempts() {
    return place != null && place.attempts != null && place.attempts.error != null;
  }

  /** Whether a plain write in doubt is to be sent again. If not, it has ended, or waits for its earlier attempts. */
  private boolean needsAttempt(EarlierAttempts attempts) {
    // Time limits stand still while the program does, but its write must not appear long after it was made.
    if (attempts.error == null && engine.loop.wallMs() - attempts.leftAtWallMs > timeoutMs) attempts.error = lastError;
    EarlierAttempts.Result result = attempts.result();
    boolean isEnded = place.stage == Place.Stage.ENDED;
    if (result == EarlierAttempts.Result.NOT_APPLIED) {
      place.attempts = null;
      place.isInDoubt = false;
      if (attempts.error == null || (attempts.isFenced && !isEnded)) return true;
      operations.fail(this, Failures.notApplied(attempts.error));
    } else if (result == EarlierAttempts.Result.APPLIED) {
      succeed(null);
    } else if (attempts.error == null) {
      return true;
    } else if (result == EarlierAttempts.Result.UNKNOWN) {
      operations.fail(this, attempts.error);
    } else {
      operations.awaitTurn(this, place);
      // The timer then lets the later calls go on.
      if (!isEnded) timer.at(Retry.lastRetryAtMs(this));
    }
    return false;
  }

  @Override
  void beforeAnswer(Frame reply) {
    version = place != null && place.isOverlappingRead() ? ReadVersion.of(reply) : null;
    if (isWrite() && place.later != null) place.line.acknowledgedCounter = reply.body().fork().u53();
  }

  @Override
  void onAnswer(T answer, Link from) {
    if (place != null && place.isEarly()) {
      operations.unbind(this);
      engine.dispatcher.dispatch(this);
    } else if (version == null) {
      succeed(answer);
    } else {
      answerInTurn(answer);
    }
  }

  /** Ends a read that overlaps with other calls on its key, or holds its answer, or sends it again. */
  private void answerInTurn(T answer) {
    Place.Turn turn = place.judge(version);
    place.heldAnswer = turn == Place.Turn.WAIT ? () -> answerInTurn(answer) : null;
    if (turn == Place.Turn.COUNTS) {
      succeed(answer);
      return;
    }
    operations.unbind(this);
    if (turn == Place.Turn.WAIT) operations.awaitTurn(this, place);
    else engine.dispatcher.dispatch(this);
  }

  /** A plain write has no answer, so null serves for one that was covered. */
  void succeed(T answer) {
    if (isCounted) engine.counts.succeeded++;
    operations.retire(this);
    if (caller == null) operations.endPlace(place, null);
    receiver.succeed(answer);
  }

  @Override
  void report(MemDbException given) {
    MemDbException error = caller == null && place != null && place.isInDoubt ? Failures.repeatFailed(given) : given;
    if (isCounted) engine.counts.failed(error);
    if (caller == null) operations.endPlace(place, error);
    else if (place != null) operations.order.comeBack(place);
    receiver.fail(error);
  }

  @Override
  List<Place> places() {
    return place == null ? List.of() : List.of(place);
  }

  @Override
  Terms termsOfWrite(long counter) {
    long since = place.attempts == null ? Terms.NONE : place.attempts.since;
    return new Terms(Math.max(counter, place.floor) + window, place.floor, since, 0, 0);
  }
}
