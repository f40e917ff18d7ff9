package memdb.client;

import java.util.List;

/** An operation that is one request, which is every operation but the frames of a batch. */
final class SingleOperation<T> extends Operation<T> {
  /** Its place in {@link CallOrder}; null if it has none. A serial call keeps its own from attempt to attempt. */
  Place place;
  private final Receiver<T> receiver;
  /** The keys of a batch are counted by the batch. */
  private final boolean isCounted;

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
    if (target.name() == null) {
      operations.sendInTurn(this, null, routes.find(target, skip()));
      return;
    }
    hash = routes.hashOf(target.name(), target.isCounter());
    if (kind == Request.Kind.SERIAL && !target.isCounter()) operations.sharedReads.noteSerialWrite(hash);
    if (role == Role.MAIN && !isUrgent) enter(target);
    Place inLine = caller == null ? place : caller.place;
    // Nor may a sealed write count as overwritten, since a read may have missed it.
    if (inLine != null && inLine.isSealed) {
      operations.fail(this, Failures.followed(lastError));
      return;
    }
    if (place != null && lastError != null && endIfFollowed()) return;
    // A hedge has no place of its own, but must not pass the later writes either.
    if (caller != null && caller.place != null) {
      long followedUpTo = operations.order.followedUpTo(caller.place, caller.sequence);
      terms = new Terms(Terms.NONE, 0, Terms.NONE, followedUpTo, caller.place.predecessor());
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
    else if (!kind.acts()) place = operations.order.enter(Place.Kind.READ, hash);
    else if (request.opcode() == Wire.COUNTER_DELETE) place = operations.order.enter(Place.Kind.ALONE, hash);
    else place = operations.order.enter(target.isCounter() ? Place.Kind.COMMUTING : Place.Kind.SERIAL, hash);
    if (caller != null) caller.place = place;
  }

  /** Keeps a write that is tried again from passing a later one that may have been applied. True if there is one. */
  private boolean endIfFollowed() {
    if (place.kind == Place.Kind.SERIAL && (place.passed == Place.Passed.NO || place.isInDoubt)) return false;
    if (place.kind != Place.Kind.SERIAL && place.kind != Place.Kind.WRITE) return false;
    Place later = isWrite() ? operations.order.successorOf(place) : null;
    // A late copy of a write in doubt could hide one that is not stamped above its bound.
    if (place.passed == Place.Passed.OVERWRITTEN && place.floor <= place.passedAbove) succeed(null);
    else if (later != null && later.level >= place.level) operations.endWith(this, place, later);
    else if (later != null || place.passed != Place.Passed.NO) operations.fail(this, lastError);
    else return false;
    return true;
  }

  @Override
  void beforeAnswer(Frame reply) {
    if (isWrite() && place.later != null) place.line.acknowledgedCounter = reply.body().fork().u53();
  }

  @Override
  void onAnswer(T answer, Link from) {
    if (place != null && place.isEarly()) {
      operations.unbind(this);
      engine.dispatcher.dispatch(this);
    } else {
      succeed(answer);
    }
  }

  /** A plain write has no answer, so null serves for one that has been overwritten. */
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
    return new Terms(Math.max(counter, place.floor) + window, place.floor, place.since, 0, 0);
  }
}
