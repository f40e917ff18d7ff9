package memdb.client;

import java.util.ArrayList;
import java.util.List;

/**
 * Gives a serial operation its id, and sends attempts until one is answered. Nodes recognize them by the id,
 * so that the operation has its effect once (docs/design/serial-keys.md#an-operation-has-its-effect-once). A lost one
 * is replaced. One that is slow, or whose node is silent, is hedged: it stays open while another goes to the next
 * replica.
 *
 * <p>Invariant: <b>once a retry was sent, the first attempt's result counts only if it was applied, or if the key
 * has cancelled the call</b>. A key need not remember that a first attempt failed, so the retry could take effect after
 * the failure was reported to the caller.
 */
final class SerialCall<T> extends Call<T> {
  /** An unanswered attempt is hedged after this fraction of the remaining time, and HEDGE_MS_MIN at the earliest. */
  private static final double HEDGE_PART = 0.4;
  private static final double HEDGE_MS_MIN = 100;
  /** So many ids that the key has forgotten give way to a new one without a back-off. */
  private static final int PROMPT_IDS = 3;

  /** See {@link Operation#isUrgent}. */
  boolean isUrgent;
  /** False if it fails soon without a majority, whatever the settings are. */
  boolean waitsForMajority = true;
  /** Whether it is a plain write, which has an id only because its key is serial. */
  boolean isPlain;
  /** Its place in {@link CallOrder}, which it keeps from attempt to attempt; null if it has none. */
  Place place;
  /** The sequence number of its id. */
  long sequence;
  /** How often a node has lost the replica that it forwarded an attempt to. The next attempt goes to the same node. */
  int stays;
  private final SerialRequest<T> request;
  private final long timeoutMs;
  private final Loop.Timer pause;
  private final Loop.Timer hedge;
  private final List<Copy> open = new ArrayList<>();
  private double endMs;
  private byte[] id;
  private AnsweredIds answered;
  /** The request with the range of ids that were answered when it got its own. */
  private SerialRequest<T> sent;
  /** The id is sent only in this era, because a new cluster would not recognize a retry. */
  private int era;
  private int freshIds;
  private boolean needsId;
  /** Why it is sent anew, although no attempt had an effect. It fails with that if a later write passes it meanwhile. */
  private MemDbException staleness;
  /** An earlier attempt may have been applied. */
  private boolean isRepeated;
  private int copies;
  /** Set once no more attempts are sent: the error for the caller, unless an open attempt still succeeds. */
  private MemDbException failure;
  /** The first attempt's answer that it has changed nothing, while a retry might still take effect. */
  private Answer<T> firstAnswer;
  /** Whether the key has refused a retry for good, so that no attempt can take effect any more. */
  private boolean isCancelled;
  private boolean isOver;

  SerialCall(Engine engine, SerialRequest<T> request, long timeoutMs) {
    super(engine);
    this.request = request;
    this.timeoutMs = timeoutMs;
    pause = engine.loop.timer(() -> {
      if (needsId) sendWithNewId();
      else sendCopy();
    });
    hedge = engine.loop.timer(this::hedgeIfDue);
  }

  /** One attempt. The dispatcher is mid-update when it ends one, so the call continues at the end of the step. */
  private final class Copy implements Receiver<Answer<T>> {
    private final boolean isFirst = !isRepeated;
    /** Null once it has ended. */
    private SingleOperation<?> operation;
    private final boolean isHedge =
        open.stream().anyMatch(copy -> copy.operation != null && copy.operation.role == Operation.Role.MAIN);
    private boolean isLeft;
    /** The operation's {@code attempts} at the last hedge check; -1 if it was yet to be resent. */
    private int refusals;

    @Override
    public void succeed(Answer<T> answer) {
      later(() -> {
        // The calls that have followed this one cannot hedge, since that could pass it.
        boolean holdsOthersUp = isHedge && place != null && place.kind == Place.Kind.SERIAL && place.isFollowed();
        Link slow = holdsOthersUp ? place.link : null;
        onAnswer(answer, isFirst && isRepeated);
        if (slow == null) return;
        slow.isUnavailable = true;
        engine.dispatcher.leave(slow);
      });
    }

    @Override
    public void fail(MemDbException error) {
      later(() -> onFailure(error, isLeft || (isFirst && isRepeated)));
    }

    /** It stays open, but is not sent again. */
    void leave() {
      isLeft = true;
      operation.role = Operation.Role.LEFT;
      operation.place = null;
    }

    boolean isSent() {
      return operation != null && operation.state == Operation.State.SENT;
    }

    private void later(Runnable goOn) {
      operation = null;
      engine.loop.soon(() -> {
        open.remove(this);
        if (!isOver) goOn.run();
      });
    }
  }

  @Override
  void start() {
    endMs = engine.loop.nowMs() + timeoutMs;
    sendWithNewId();
  }

  @Override
  void abort() {
    failWithId(Failures.aborted(Request.Kind.SERIAL, open.stream().anyMatch(Copy::isSent)), false);
  }

  /** Sends another attempt in its turn, if all open ones wait at nodes that are avoided. */
  void onNodeLeft() {
    List<Copy> stuck = open.stream().filter(copy -> !copy.isLeft).toList();
    if (failure != null || stuck.isEmpty()) return;
    if (!stuck.stream().allMatch(copy -> copy.isSent() && copy.operation.link.isAvoided())) return;
    stuck.forEach(Copy::leave);
    markRepeated();
    sendCopy();
  }

  private void markRepeated() {
    isRepeated = true;
    if (place != null) place.isInDoubt = true;
  }

  private double leftMs() {
    return endMs - engine.loop.nowMs();
  }

  private void sendWithNewId() {
    if (needsId) answered.end(sequence, false);
    needsId = false;
    era = engine.session.era;
    id = engine.session.nextOperationId();
    sequence = engine.session.counter;
    answered = engine.session.answered;
    answered.track(sequence);
    sent = answered.addRangeTo(request);
    sendCopy();
  }

  private void sendCopy() {
    Copy copy = new Copy();
    if (!copy.isHedge && place != null) engine.dispatcher.operations.order.comeBack(place);
    Request<Answer<T>> attempt = sent.copy(id, isRepeated, copies++ - stays);
    SingleOperation<?> operation = new SingleOperation<>(engine, attempt, timeoutMs, copy);
    operation.caller = this;
    if (!isRepeated) operation.lastError = staleness;
    operation.role = copy.isHedge ? Operation.Role.HEDGE : Operation.Role.MAIN;
    operation.deadlineMs = endMs;
    operation.era = era;
    operation.isUrgent = isUrgent;
    copy.operation = operation;
    open.add(copy);
    planHedge();
    engine.dispatcher.start(operation);
  }

  private void planHedge() {
    if (leftMs() > HEDGE_MS_MIN) hedge.after(Math.max(HEDGE_MS_MIN, leftMs() * HEDGE_PART));
  }

  /**
   * Hedges only while all attempts await an answer, and another replica can be asked. An attempt that waits in the
   * client or is being refused has had no effect, and a hedge would make its outcome unknown.
   */
  private void hedgeIfDue() {
    Routes routes = engine.dispatcher.routes;
    boolean isDue = leftMs() >= 1 && routes != null && open.size() < routes.ownersAtHand();
    for (Copy copy : open) {
      if (copy.operation.state != Operation.State.SENT || copy.operation.attempts != copy.refusals) isDue = false;
      copy.refusals = copy.operation.state == Operation.State.BACKING_OFF ? -1 : copy.operation.attempts;
    }
    if (isDue && (place == null || place.kind != Place.Kind.SERIAL || place.isFirst())) {
      markRepeated();
      sendCopy();
    } else {
      planHedge();
    }
  }

  private void onAnswer(Answer<T> answer, boolean isOvertaken) {
    if (isOvertaken && !answer.isApplied()) {
      firstAnswer = answer;
      failIfAlone();
      return;
    }
    // The key may not remember this answer, so it could not keep the earlier write from passing it.
    boolean isEarly = place != null && place.isBehindWrite() && place.earlier.isInDoubt;
    if (isEarly && !isRepeated && !answer.isApplied()) {
      staleness = Failures.followed(null);
      stays++;
      sendCopy();
      return;
    }
    finish(CallOrder.Effect.APPLIED);
    // In cluster format 9 the answer to a failed retry is computed from the value that the key has by then.
    (answer.isApplied() || firstAnswer == null ? answer : firstAnswer).deliverTo(this);
  }

  private void onFailure(MemDbException error, boolean isOvertaken) {
    boolean isStale = error.code() == ErrorCode.OPERATION_FORGOTTEN || era != engine.session.era;
    // A key remembers that it has refused a retry for one of these, so no other attempt can succeed.
    boolean isEvaluated = error.code() == ErrorCode.COUNTER_OVERFLOW || error.code() == ErrorCode.NO_NUMBER;
    if (isEvaluated && !isOvertaken) failWithId(error, true);
    else if (error.code() == ErrorCode.ABORTED && !isCancelled) onCancelled(error);
    else if (isOvertaken || failure != null) failIfAlone();
    else if (isStale && error.outcome() == Outcome.NOT_APPLIED && !isRepeated) renewId(error);
    else replace(error);
  }

  /** The call has had no effect, and holds up no later one. An open attempt may still tell why. */
  private void onCancelled(MemDbException error) {
    hedge.stop();
    pause.stop();
    failure = error;
    isCancelled = true;
    if (place != null) engine.dispatcher.operations.order.end(place, CallOrder.Effect.NONE);
    for (Copy copy : open) {
      if (copy.isSent()) copy.leave();
      else if (copy.operation != null) engine.dispatcher.abort(copy.operation);
    }
    failIfAlone();
  }

  /** No attempt had an effect, but the id is older than all that the key remembers, or than the cluster. */
  private void renewId(MemDbException error) {
    double pauseMs = ++freshIds <= PROMPT_IDS ? 0 : Retry.backoffMs(freshIds - PROMPT_IDS);
    if (leftMs() < pauseMs + Math.max(1, Retry.lastAnswerMs(timeoutMs)) || (place != null && place.isPassed)) {
      finish(CallOrder.Effect.NONE);
      fail(error);
      return;
    }
    staleness = error;
    needsId = true;
    hedge.stop();
    if (pauseMs == 0) sendWithNewId();
    else pause.after(pauseMs);
  }

  private void replace(MemDbException error) {
    hedge.stop();
    pause.stop();
    if (error.outcome() == Outcome.UNKNOWN && error.isRetryable()) markRepeated();
    // The first retry is sent at once. Later ones back off, since without a majority each is refused at once.
    double pauseMs = copies == 1 ? 0 : Retry.backoffMs(copies - 2);
    if (!isRepeated || !error.isRetryable() || leftMs() < Math.max(1, pauseMs)) {
      failure = error;
      failIfAlone();
    } else if (pauseMs == 0) {
      sendCopy();
    } else {
      pause.after(pauseMs);
    }
  }

  private void failIfAlone() {
    if (isCancelled && firstAnswer != null) {
      finish(CallOrder.Effect.NONE);
      firstAnswer.deliverTo(this);
    } else if (failure != null && open.isEmpty()) {
      failWithId(failure, isCancelled);
    }
  }

  /**
   * If an earlier attempt may have been applied, the outcome is unknown, whatever the answer to the last one was. Not so
   * if the error {@code isSettled}: the key remembers that it has refused the call, so no attempt can succeed.
   */
  private void failWithId(MemDbException error, boolean isSettled) {
    Outcome outcome = isRepeated && !isSettled ? Outcome.UNKNOWN : error.outcome();
    finish(outcome == Outcome.UNKNOWN ? CallOrder.Effect.MAYBE : CallOrder.Effect.NONE);
    // What the last copy says of its own outcome would contradict that.
    String message = outcome == error.outcome()
        ? error.getMessage()
        : "An earlier copy of the operation may have been applied, or may yet be: resolve tells. The last one: "
            + Failures.withoutOutcome(error);
    fail(error.ofOperation(request.operationId(id), outcome, message));
  }

  private void finish(CallOrder.Effect effect) {
    isOver = true;
    answered.end(sequence, effect == CallOrder.Effect.APPLIED && !isRepeated);
    if (place != null) engine.dispatcher.operations.order.end(place, effect);
    hedge.stop();
    pause.stop();
    for (Copy copy : open) {
      if (copy.operation != null) engine.dispatcher.abort(copy.operation);
    }
  }
}
