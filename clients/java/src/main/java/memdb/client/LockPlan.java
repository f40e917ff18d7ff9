package memdb.client;

import java.util.ArrayList;
import java.util.List;

/** What the parties of a lock need next. It is made anew after every event, so an unsent wish is made again. */
final class LockPlan {
  /** {@code done} runs when the line's view shows the outcome of the edit. */
  record Wish(LockLine.Party party, LockRequests.Edit edit, Runnable done) {
    boolean joins() {
      return edit.verb() == LockRequests.Verb.JOIN || edit.verb() == LockRequests.Verb.INSERT;
    }

    boolean addsTicket() {
      return joins() || edit.verb() == LockRequests.Verb.TAKE;
    }
  }

  /** It precedes the request that this plan leads to, so a lease may be counted from it. */
  final double nowMs;
  final List<Wish> wishes = new ArrayList<>();
  /** The parties that wait for the first ticket to go. */
  final List<LockLine.Party> watchers = new ArrayList<>();
  /** The holders of the tickets that the nodes must keep in the line. */
  final List<String> reported = new ArrayList<>();
  long shortestLeaseMs = Long.MAX_VALUE;
  double wakeMs = Double.POSITIVE_INFINITY;

  LockPlan(double nowMs) {
    this.nowMs = nowMs;
  }

  void send(LockLine.Party party, LockRequests.Verb verb, LockTicket ticket, Runnable done) {
    wishes.add(new Wish(party, new LockRequests.Edit(verb, ticket), done));
  }

  /** Sends the ticket that was reported last, of a waiter that would have joined the line at {@code arrivalMs}. */
  void insert(LockLine.Party party, LockTicket ticket, double arrivalMs, Runnable done) {
    String behind = reported.size() < 2 ? null : reported.get(reported.size() - 2);
    long waitedMs = (long) (nowMs - arrivalMs);
    wishes.add(new Wish(party, new LockRequests.Edit(LockRequests.Verb.INSERT, ticket, waitedMs, behind), done));
  }

  /** Keeps requests short enough, and reports frequent enough, for the lease of this ticket. */
  void hurryFor(LockTicket ticket) {
    shortestLeaseMs = Math.min(shortestLeaseMs, ticket.leaseMs());
  }

  /** Returns whether that time has come, and otherwise asks for a review then. */
  boolean isDue(double ms) {
    if (ms > nowMs) wakeMs = Math.min(wakeMs, ms);
    return ms <= nowMs;
  }
}
