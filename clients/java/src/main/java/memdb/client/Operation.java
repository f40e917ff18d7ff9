package memdb.client;

import java.util.List;

/** One operation between its start and its end. The dispatcher moves it; a subclass knows its keys and its caller. */
abstract class Operation<T> {
  /** One is WAITING for earlier calls on its key, for its own earlier attempts, or for a write that covers it. */
  enum State { NEW, QUEUED, SENT, BACKING_OFF, WAITING }

  /**
   * Of an attempt of a serial call. Only the MAIN one keeps the call's place, and a HEDGE goes beside it. One that was
   * LEFT at a silent node is not sent again.
   */
  enum Role { MAIN, HEDGE, LEFT }

  /**
   * A node that said nothing for this long after a request, or for a quarter of the request's time, counts as silent.
   */
  private static final double SILENCE_MS = 500;
  private static final double SILENCE_PARTS = 4;

  static final int ANY_ERA = -1;

  final Engine engine;
  final Operations operations;
  final Request.Kind kind;
  final long timeoutMs;
  /** Grows in the order of the calls. */
  final long number;
  /** Fires at the deadline, at the end of a back-off, and when the node may have gone silent. */
  final Loop.Timer timer;
  /** For a batch, null until its keys have a connection. */
  Request<T> request;
  State state = State.NEW;
  boolean isRetired;
  /** Of its key, or of the first key of a batch. */
  int hash;
  /** The serial call of which it is an attempt, if any. */
  SerialCall<?> caller;
  Role role = Role.MAIN;
  /** The place at which it waits for its turn, if it does. */
  Place waitsAt;
  /** Of a plain write: how far an attempt's bound lies above the session's counter; 0 if it is never repeated. */
  long window;
  /** The terms, the times, the session's counter and the bytes of the attempt that was last sent. */
  Terms terms = Terms.EMPTY;
  double sentAtMs;
  long sentAtWallMs;
  long sentAtCounter;
  int sentBytes;
  double deadlineMs;
  /** Unless it is ANY_ERA, the operation fails unsent once the session is in another era. */
  int era = ANY_ERA;
  /** It is sent at once, however many operations wait for room on its connection, or for their turn. */
  boolean isUrgent;
  /** The connection that it was sent on, or waits for. */
  Link link;
  int correlation;
  /** The link's {@code chunks} at sending. The same number later means that the node is silent, not just slow. */
  long heardAt;
  /** That number when the operation last checked its node; -1 before its first check on this connection. */
  long heardAtCheck = -1;
  /** Failed attempts so far, and those among them that do not move the next one on in the preference list. */
  int attempts;
  int stays;
  /** The connection that it has first left because of its silence. */
  Link leftLink;
  MemDbException lastError;
  OperationList list;
  Operation<?> previous;
  Operation<?> next;

  Operation(Engine engine, Request.Kind kind, long timeoutMs) {
    this.engine = engine;
    this.kind = kind;
    this.timeoutMs = timeoutMs;
    operations = engine.dispatcher.operations;
    number = ++operations.begun;
    timer = engine.loop.timer(() -> engine.dispatcher.onDue(this));
    deadlineMs = engine.loop.nowMs() + timeoutMs;
  }

  /** Finds a connection, and is sent or queued there. Parks itself while there is none. */
  abstract void route(Routes routes);

  /** Called with a successful reply before its body is read. Throws MalformedException. */
  void beforeAnswer(Frame reply) {}

  /** Called with what such a reply says. */
  abstract void onAnswer(T answer, Link from);

  /** Reports the failure to the caller. The operation is retired already. */
  abstract void report(MemDbException error);

  /** Of the frame of a batch, those of its keys. */
  abstract List<Place> places();

  /** The terms of a plain write that is sent now, with this counter of the session. */
  abstract Terms termsOfWrite(long counter);

  /** Null unless it is the repeat of a plain write. */
  EarlierAttempts earlierAttempts() {
    return null;
  }

  /** How many keys it writes as the frame of a batch. */
  int batchedWrites() {
    return 0;
  }

  /** Whether the operation handles this refusal itself, instead of the dispatcher. */
  boolean overcomes(MemDbException refusal) {
    return false;
  }

  final boolean isWrite() {
    return kind == Request.Kind.WRITE;
  }

  /** Whether it is for one node alone. */
  final boolean isBound() {
    return kind == Request.Kind.OWN || (request != null && request.target() != null && request.target().node() != 0);
  }

  final boolean isPlainAdd() {
    return kind == Request.Kind.ADD && request.opcode() != Wire.COUNTER_DELETE;
  }

  /** Whether it may be sent again although an attempt has had no answer. A serial call does that itself. */
  final boolean isRepeatable() {
    return Retry.mayMove(this) || window != 0;
  }

  /** Whether a node that it has left was alive. It then gets more time, or it would leave each node in turn. */
  final boolean isMerelySlow() {
    return leftLink != null && !leftLink.isSilent && engine.loop.nowMs() - sentAtMs < timeoutMs / 2.0;
  }

  /** The index in the preference list of the replica to try next. */
  final int skip() {
    return Math.max(0, attempts - stays);
  }

  /** Notes why an attempt has failed. A plain write is never tried again after a reset, which has lost its order. */
  final void onTried(MemDbException error) {
    lastError = error;
    if (isWrite() && era == ANY_ERA) era = engine.session.era;
  }

  /** Takes over some keys of a batch, with its deadline and its earlier attempts. */
  final void continueFrom(Operation<?> frame) {
    deadlineMs = frame.deadlineMs;
    era = frame.era;
    window = frame.window;
    attempts = frame.attempts;
    stays = frame.stays;
    leftLink = frame.leftLink;
    lastError = frame.lastError;
    follow();
  }

  /** Sets the timer to the deadline, or to when the node would count as silent. */
  final void follow() {
    timer.at(Math.min(deadlineMs, engine.loop.nowMs() + silenceMs()));
  }

  /** Whether the next check would leave too little time for another node to answer. */
  final boolean isAtLastCheck() {
    return deadlineMs - engine.loop.nowMs() < 1.5 * silenceMs();
  }

  private double silenceMs() {
    return Math.min(SILENCE_MS, timeoutMs / SILENCE_PARTS);
  }
}
