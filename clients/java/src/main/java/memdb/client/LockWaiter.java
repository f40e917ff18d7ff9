package memdb.client;

import java.util.function.Function;

/** A call of lock or tryLock that has no result yet. It writes nothing while others are before it. */
final class LockWaiter<T> extends Call<T> implements LockLine.Party {
  private static final long LEASE_MS_DEFAULT = 10_000;
  private static final double NEVER = Double.POSITIVE_INFINITY;
  /** Each change of a line rewrites all its tickets. So a client has at most this many waiters in it, and holds further ones back. */
  private static final int WAITERS_IN_LINE_MAX = 8;

  private final byte[] key;
  /** Whether it joins the line. If not, it ends without a lock when another holder seems to live. */
  private final boolean queues;
  private final Choices choices;
  /** Gets null if another has the lock. */
  private final Function<FencedLock, T> convert;
  private LockLine line;
  private LockTicket ticket;
  /** The lease counts from here. It precedes the first request with the ticket's nonce. */
  private double fromMs;
  private boolean isAnswered;
  /** Whether the edit that brings its ticket into the line is in flight. */
  private boolean isEntering;
  /** Whether such an edit has taken effect, or has ended with an unknown outcome. */
  private boolean mayHaveEntered;
  private double startMs;
  private boolean isHeldBack;
  /** Whether its ticket belongs at the place of {@code startMs}, since it was held back. */
  private boolean inserts;
  /** When it gives up a turn whose renewals get no timely answer. They would keep the others waiting for ever. */
  private double turnEndMs;
  /** The first ticket, if that seemed dead. */
  private LockTicket suspect;
  private MemDbException lastError;
  /** The view at the last failure, and when the failures with that view began. */
  private LockRequests.View failedView;
  private double failingSinceMs;

  LockWaiter(Engine engine, byte[] key, boolean queues, Choices choices, Function<FencedLock, T> convert) {
    super(engine);
    this.key = key;
    this.queues = queues;
    this.choices = choices;
    this.convert = convert;
  }

  @Override
  void start() {
    startMs = engine.loop.realMs();
    line = engine.lockLine(key);
    drawTicket();
    line.add(this);
  }

  @Override
  void abort() {
    giveUp(new MemDbException(ErrorCode.ABORTED, "The wait for the lock was interrupted or cancelled."));
  }

  @Override
  public void review(LockPlan plan) {
    long timeoutMs = choices.timeoutMsOr(0);
    if (timeoutMs != 0 && plan.isDue(startMs + timeoutMs)) {
      giveUp(Failures.at(null, ErrorCode.TIMEOUT, "The lock was not granted within " + timeoutMs + " ms.", lastError));
      return;
    }
    if (queues && staysBack(plan)) return;
    LockTicket first = line.view.first();
    if (isAnswered && (queues ? !line.view.holders().contains(ticket.holder()) : first == null)) drawTicket();
    if (plan.isDue(turnEndMs)) {
      line.add(new LockLeaver(line, ticket, () -> {}));
      drawTicket();
    }
    plan.hurryFor(ticket);
    if (queues) plan.reported.add(ticket.holder());
    LockRequests.Verb enter = queues ? LockRequests.Verb.JOIN : LockRequests.Verb.TAKE;
    if (!isAnswered && inserts) plan.insert(this, ticket, startMs, this::onEntryAnswered);
    else if (!isAnswered) plan.send(this, enter, ticket, this::onEntryAnswered);
    else if (ticket.hasHolderOf(first)) takeTurn(plan);
    else if (queues || seemsDead(first)) plan.watchers.add(this);
    else finish(null);
  }

  @Override
  public void onSent() {
    isEntering = !isAnswered;
  }

  /** A try also ends when the cluster has not answered for the client's time limit. */
  @Override
  public void onFailure(MemDbException error, boolean isFinal) {
    double nowMs = engine.loop.realMs();
    if (failedView != line.view) failingSinceMs = isAnswered ? nowMs : fromMs;
    failedView = line.view;
    lastError = error;
    mayHaveEntered |= isEntering && error.outcome() == Outcome.UNKNOWN;
    isEntering = false;
    if (isFinal || !queues && nowMs >= failingSinceMs + choices.timeoutMsOr(engine.settings.timeoutMs())) giveUp(error);
  }

  private boolean staysBack(LockPlan plan) {
    boolean wasHeldBack = isHeldBack;
    isHeldBack = plan.reported.size() >= WAITERS_IN_LINE_MAX && engine.format >= Wire.FORMAT_OF_INSERTS
        && !isEntering && !mayHaveEntered;
    if (wasHeldBack && !isHeldBack) {
      drawTicket();
      inserts = true;
    }
    return isHeldBack;
  }

  private void onEntryAnswered() {
    isAnswered = true;
    isEntering = false;
    mayHaveEntered |= queues || ticket.hasHolderOf(line.view.first());
  }

  private void drawTicket() {
    ticket = LockTicket.create(engine, choices.leaseMs == 0 ? LEASE_MS_DEFAULT : choices.leaseMs);
    fromMs = engine.loop.realMs();
    isAnswered = false;
    inserts = false;
    turnEndMs = NEVER;
  }

  /** A ticket that is older than half its lease is renewed first. */
  private void takeTurn(LockPlan plan) {
    boolean isFresh = plan.nowMs < ticket.beganMs(fromMs, engine.loop) + ticket.leaseMs() / 2.0;
    if (ticket.equals(line.view.first()) && isFresh) {
      LockHolder holder = new LockHolder(line, ticket, fromMs);
      line.add(holder);
      finish(new FencedLock(engine, holder, line.view.counter()));
      return;
    }
    turnEndMs = Math.min(turnEndMs, plan.nowMs + ticket.leaseMs());
    LockTicket renewed = ticket.renewed(engine);
    plan.send(this, LockRequests.Verb.RENEW, renewed, () -> {
      if (!renewed.hasHolderOf(ticket) || !renewed.equals(line.view.first())) return;
      ticket = renewed;
      fromMs = plan.nowMs;
    });
  }

  /** A wrong guess costs time, or makes the call believe in a dead holder. It never ends a lease. */
  private boolean seemsDead(LockTicket first) {
    if (first.hasHolderOf(suspect)) return first.equals(suspect);
    double ageMs = Math.max(engine.loop.realMs() - line.firstSeenMs, engine.loop.wallMs() - first.atMs());
    suspect = ageMs > first.leaseMs() ? first : null;
    return suspect != null;
  }

  private void finish(FencedLock lock) {
    line.remove(this);
    succeed(convert.apply(lock));
  }

  /** Until its ticket has left the line, others may see a caller that has given up as the holder. */
  private void giveUp(MemDbException error) {
    line.remove(this);
    boolean mayBeInLine = isEntering || mayHaveEntered;
    if (mayBeInLine) line.add(new LockLeaver(line, ticket, () -> {}));
    if (!mayBeInLine || error.outcome() == Outcome.UNKNOWN) fail(error);
    else fail(error.ofOperation(null, Outcome.UNKNOWN,
        error.getMessage() + " The caller does not hold the lock, and its place in the queue is being given up."));
  }
}
