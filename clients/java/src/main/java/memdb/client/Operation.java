package memdb.client;

/** One operation between its start and its end. The dispatcher moves it; a subclass knows its keys and its caller. */
abstract class Operation<T> {
  enum State { NEW, QUEUED, SENT, BACKING_OFF }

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
  /** Fires at the deadline, at the end of a back-off, and when the node may have gone silent. */
  final Loop.Timer timer;
  /** For a batch, null until its keys have a connection. */
  Request<T> request;
  State state = State.NEW;
  double deadlineMs;
  /** Unless it is ANY_ERA, the operation fails unsent once the session is in another era. */
  int era = ANY_ERA;
  /** It is sent at once, however many operations wait for room on its connection. */
  boolean isUrgent;
  /** The connection that it was sent on, or waits for. */
  Link link;
  int correlation;
  /** The link's {@code chunks} at sending. The same number later means that the node is silent, not just slow. */
  long heardAt;
  /** That number when the operation last checked its node; -1 before its first check on this connection. */
  long heardAtCheck = -1;
  /** Failed attempts so far; also which replica of the preference list comes next. */
  int attempts;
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
    timer = engine.loop.timer(() -> engine.dispatcher.onDue(this));
    deadlineMs = engine.loop.nowMs() + timeoutMs;
  }

  /** Finds a connection, and is sent or queued there. Parks itself while there is none. */
  abstract void route(Routes routes);

  /** Called with a successful reply. */
  abstract void onAnswer(T answer, Link from);

  /** Reports the failure to the caller. The operation is retired already. */
  abstract void report(MemDbException error);

  /** It leaves its connection, so that later writes to its keys need not heed it there. */
  abstract void leaveOrder();

  /** Whether a plain write to one of its keys is unfinished. */
  abstract boolean hasWriteToItsKeys();

  /** Whether the operation handles this refusal itself, instead of the dispatcher. */
  boolean overcomes(MemDbException refusal) {
    return false;
  }

  /** The operation has ended, or others have taken its work over. */
  void onRetired() {}

  final boolean isWrite() {
    return kind == Request.Kind.WRITE;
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
