package memdb.client;

import java.util.concurrent.CompletableFuture;

/** Renews the lease of a granted lock. Invariant: <b>once it is not held it stays so</b>, whatever reply comes. */
final class LockHolder implements LockLine.Party {
  private static final double RENEWALS_PER_LEASE = 3;

  /** Completes within a step, with the reason, if the lock ends otherwise than by its release. */
  final CompletableFuture<MemDbException> lost = new CompletableFuture<>();
  /** Completes within a step, when a release has nothing more to wait for. */
  final CompletableFuture<Void> left = new CompletableFuture<>();
  private final LockLine line;
  private LockTicket ticket;
  /** The lease counts from here. It precedes the first request with the last confirmed nonce. */
  private double fromMs;
  private boolean isEnded;
  private MemDbException lastError;

  LockHolder(LockLine line, LockTicket ticket, double fromMs) {
    this.line = line;
    this.ticket = ticket;
    this.fromMs = fromMs;
  }

  boolean isHeld() {
    if (isEnded) return false;
    if (line.engine.loop.realMs() >= beganMs() + ticket.leaseMs()) {
      String message = "The lock is lost: its lease of " + ticket.leaseMs() + " ms was not renewed in time.";
      lose(Failures.at(null, ErrorCode.TIMEOUT, message, lastError));
    } else if (!ticket.hasHolderOf(line.view.first())) {
      String message = "The lock is lost: it was broken by an operator or a restore, or its key is gone.";
      lose(new MemDbException(ErrorCode.ABORTED, message));
    }
    return !isEnded;
  }

  void release() {
    if (!isHeld()) return;
    isEnded = true;
    line.remove(this);
    line.add(new LockLeaver(line, ticket, () -> left.complete(null)));
  }

  @Override
  public void review(LockPlan plan) {
    if (!isHeld()) return;
    plan.hurryFor(ticket);
    plan.isDue(beganMs() + ticket.leaseMs());
    if (!plan.isDue(beganMs() + ticket.leaseMs() / RENEWALS_PER_LEASE)) return;
    LockTicket renewed = ticket.renewed(line.engine);
    plan.send(this, LockRequests.Verb.RENEW, renewed, () -> {
      if (!isHeld() || !renewed.equals(line.view.first())) return;
      ticket = renewed;
      fromMs = plan.nowMs;
      lastError = null;
    });
  }

  @Override
  public void onFailure(MemDbException error, boolean isFinal) {
    lastError = error;
    if (line.engine.isClosing) release();
    if (isFinal) lose(error);
  }

  private double beganMs() {
    return ticket.beganMs(fromMs, line.engine.loop);
  }

  /** The ticket stays until it lapses, which gives the program the margin to stop its work. */
  private void lose(MemDbException reason) {
    isEnded = true;
    line.remove(this);
    lost.complete(reason);
    left.complete(null);
  }
}
