package memdb.client;

import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * All that one client does about one lock (docs/design/transactions-and-locks.md#locks). Its parties share one request
 * at a time, so their edits keep their order, and a burst of them is one operation. Only the replies change the view;
 * the watch merely says when to read again.
 */
final class LockLine {
  /** A call that waits for the lock, holds it, or leaves its line. */
  interface Party {
    /** Acts on the view, and tells the plan what it needs. */
    void review(LockPlan plan);

    /** One of its wishes is on its way. */
    default void onSent() {}

    /** A request has failed, or the client closes. After a final error the party must remove itself. */
    void onFailure(MemDbException error, boolean isFinal);
  }

  /** These errors say only that a reply was lost. Edits may be repeated, so the next attempt tells. */
  private static final Set<ErrorCode> LOST_REPLY = Set.of(ErrorCode.OPERATION_FORGOTTEN, ErrorCode.CONNECTION_LOST);
  private static final double REPORTS_PER_LEASE = 4;
  private static final int REPORT_TIMEOUT_MS = 2000;

  final Engine engine;
  LockRequests.View view = new LockRequests.View(null, Set.of(), 0);
  /** A moment after this client first saw the first ticket with its present nonce. */
  double firstSeenMs;
  private final byte[] key;
  private final byte[] name;
  private final Set<Party> parties = new LinkedHashSet<>();
  /** Every review runs from this timer, so that none stops a watch whose reply is half handled. */
  private final Loop.Timer timer;
  private List<Party> watchers = List.of();
  private Watch watch;
  private boolean isOutdated;
  private boolean isSending;
  /** Whether the gate has given it a place that no request uses yet. */
  private boolean isAdmitted;
  private int failures;
  private double retryMs;
  private double reportedMs;

  LockLine(Engine engine, byte[] key) {
    this.engine = engine;
    this.key = key;
    name = engine.settings.prefix().shown(key);
    timer = engine.loop.timer(this::review);
    reportedMs = engine.loop.realMs();
  }

  void add(Party party) {
    parties.add(party);
    timer.after(0);
  }

  void remove(Party party) {
    parties.remove(party);
    timer.after(0);
  }

  void onAdmitted() {
    isAdmitted = true;
    timer.after(0);
  }

  /** A lease runs on while the timers stand. */
  void onPause() {
    timer.after(0);
  }

  /** Ends all waits, and releases the lock. */
  void close() {
    stopWatch();
    fail(parties.stream().filter(party -> !(party instanceof LockLeaver)).toList(), Failures.closed(), true);
  }

  private void review() {
    LockPlan plan = new LockPlan(engine.loop.realMs());
    for (Party party : List.copyOf(parties)) party.review(plan);
    // A party has come or gone, so another review follows at once.
    if (timer.isSet()) return;
    watchers = plan.watchers;
    if (watchers.isEmpty()) stopWatch();
    else outwaitFirst(plan);
    if (!plan.reported.isEmpty()) report(plan);
    if (plan.wishes.stream().noneMatch(LockPlan.Wish::joins)) leaveGate();
    boolean mustRead = isOutdated && !watchers.isEmpty();
    if ((mustRead || !plan.wishes.isEmpty()) && !isSending && plan.isDue(retryMs)) send(plan, mustRead);
    if (parties.isEmpty() && !isSending) engine.onLockUnused(key);
    else timer.after(plan.wakeMs - plan.nowMs);
  }

  private void leaveGate() {
    engine.joinGate.cancel(this);
    if (isAdmitted) engine.joinGate.free();
    isAdmitted = false;
  }

  /** Watches the key, and evicts the first ticket once its holder knows that its lease has ended. */
  private void outwaitFirst(LockPlan plan) {
    if (watch == null) {
      watch = new Watch(engine, false, name, new Option[] {Option.fromNow()});
      listen(watch);
    }
    if (plan.isDue(firstSeenMs + view.first().leaseMs() * LockTicket.MARGIN)) {
      plan.send(watchers.get(0), LockRequests.Verb.EVICT, view.first(), () -> {});
    }
  }

  /** A lost report can cost a waiter only its place. Nodes that time no locks refuse it. */
  private void report(LockPlan plan) {
    while (plan.isDue(reportedMs + plan.shortestLeaseMs / REPORTS_PER_LEASE)) {
      reportedMs = plan.nowMs;
      Link link = engine.dispatcher.routes == null ? null : engine.dispatcher.routes.any();
      if (link == null) continue;
      for (Request<Void> request : LockRequests.reports(plan.reported)) {
        engine.dispatcher.ask(link, request, REPORT_TIMEOUT_MS, Receiver.soon(engine.loop, done -> {}, lost -> {}));
      }
    }
  }

  /** A new ticket may be refused for its size. That must not fail the others, so after a failure they go first. */
  private void send(LockPlan plan, boolean mustRead) {
    List<LockPlan.Wish> others = plan.wishes.stream().filter(wish -> !wish.addsTicket()).toList();
    List<LockPlan.Wish> due = failures > 0 && !others.isEmpty() ? others : plan.wishes;
    // A try does not wait at the gate, and must not pass the joins before it.
    boolean isGated = due.stream().anyMatch(LockPlan.Wish::joins)
        && due.stream().noneMatch(wish -> wish.edit().verb() == LockRequests.Verb.TAKE);
    if (!isGated) leaveGate();
    boolean hasPlace = isGated && (isAdmitted || engine.joinGate.take(this));
    List<LockPlan.Wish> sent = isGated && !hasPlace ? others : due;
    if (sent.isEmpty() && !mustRead) return;
    isAdmitted = false;
    for (LockPlan.Wish wish : sent) wish.party().onSent();
    long timeoutMs = Math.min(engine.settings.timeoutMs(), plan.shortestLeaseMs / 2);
    List<LockRequests.Edit> edits = sent.stream().map(LockPlan.Wish::edit).toList();
    SerialCall<Optional<LockRequests.View>> call = new SerialCall<>(engine, LockRequests.edit(key, edits), timeoutMs);
    call.isUrgent = true;
    isSending = true;
    isOutdated = false;
    call.startInside(reply -> {
      if (hasPlace) engine.joinGate.onAnswer((engine.loop.realMs() - plan.nowMs) / timeoutMs);
      reply.ifPresentOrElse(next -> onReply(sent, next), () -> onFailure(sent, noLock()));
    }, error -> {
      if (hasPlace) engine.joinGate.onFailure(error);
      onFailure(sent, error.code() == ErrorCode.WRONG_TYPE ? noLock() : error);
    });
  }

  private void onReply(List<LockPlan.Wish> sent, LockRequests.View next) {
    isSending = false;
    failures = 0;
    if (next.first() != null && !next.first().equals(view.first())) firstSeenMs = engine.loop.realMs();
    view = next;
    for (LockPlan.Wish wish : sent) {
      if (parties.contains(wish.party())) wish.done().run();
    }
    timer.after(0);
  }

  private void onFailure(List<LockPlan.Wish> sent, MemDbException error) {
    isSending = false;
    isOutdated = true;
    retryMs = engine.loop.realMs() + Retry.backoffMs(failures++);
    boolean isFinal = engine.isClosing || !error.isRetryable() && !LOST_REPLY.contains(error.code());
    List<Party> added = sent.stream().filter(LockPlan.Wish::addsTicket).map(LockPlan.Wish::party).toList();
    if (added.isEmpty()) fail(List.copyOf(parties), error, isFinal);
    else fail(added, error, isFinal || error.isAtLastingLimit());
  }

  private void fail(List<Party> failed, MemDbException error, boolean isFinal) {
    for (Party party : failed) {
      if (parties.contains(party)) party.onFailure(error, isFinal);
    }
    timer.after(0);
  }

  private void listen(Watch asked) {
    asked.nextCall().startInside(event -> {
      if (asked == watch) onEvent(event.orElseThrow());
    }, error -> {
      stopWatch();
      fail(watchers, error, true);
    });
  }

  /** After a gap the watch begins anew, since it would otherwise scan all keys. */
  private void onEvent(WatchEvent event) {
    boolean isNews = switch (event.kind()) {
      case GAP, SYNCED -> true;
      case DELETE, COLLECTION -> Arrays.equals(event.keyBytes(), name);
      case PUT -> Arrays.equals(event.keyBytes(), name) && event.version().stamp().counter() != view.counter();
    };
    if (event.kind() == WatchEvent.Kind.GAP) stopWatch();
    else listen(watch);
    if (!isNews) return;
    isOutdated = true;
    timer.after(0);
  }

  private void stopWatch() {
    if (watch != null) watch.end();
    watch = null;
  }

  private MemDbException noLock() {
    return LockRequests.noLock(name);
  }
}
