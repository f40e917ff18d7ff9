package memdb.client;

/** Takes a ticket out of its line. It tries until others would have evicted the ticket. */
final class LockLeaver implements LockLine.Party {
  private final LockLine line;
  private final LockTicket ticket;
  private final Runnable afterAttempt;
  private final double endMs;

  LockLeaver(LockLine line, LockTicket ticket, Runnable afterAttempt) {
    this.line = line;
    this.ticket = ticket;
    this.afterAttempt = afterAttempt;
    endMs = line.engine.loop.realMs() + ticket.leaseMs() * LockTicket.MARGIN;
  }

  @Override
  public void review(LockPlan plan) {
    plan.hurryFor(ticket);
    plan.send(this, LockRequests.Verb.LEAVE, ticket, () -> {
      line.remove(this);
      afterAttempt.run();
    });
  }

  @Override
  public void onFailure(MemDbException error, boolean isFinal) {
    if (isFinal || line.engine.loop.realMs() >= endMs) line.remove(this);
    afterAttempt.run();
  }
}
