package memdb.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** Claims the present period of a job (docs/design/transactions-and-locks.md#periods). False if it was claimed before. */
final class PeriodClaim extends Call<Boolean> {
  static final byte[] KEY_SUFFIX = Arguments.bytes(":period");
  /** The share of a period by which a claim may come early. */
  private static final double EARLY_SHARE = 0.25;
  /** Two claims in a row this near to a border between periods move the periods by as much, so that no schedule stays there. */
  private static final double BORDER_SHARE = 0.125;

  private final byte[] key;
  private final long periodMs;
  private final long timeoutMs;
  private LockTicket ticket;
  private Call<?> running;

  PeriodClaim(Engine engine, byte[] key, long periodMs, long timeoutMs) {
    super(engine);
    this.key = key;
    this.periodMs = periodMs;
    this.timeoutMs = timeoutMs;
  }

  @Override
  void start() {
    ticket = LockTicket.create(engine, 2 * periodMs);
    claim(ticket.atMs(), List.of(), this::onLastClaim);
  }

  @Override
  void abort() {
    running.abortInside();
  }

  private void onLastClaim(LockTicket last) {
    if (ticket.hasHolderOf(last)) succeed(true);
    else if (last.value() == null || !last.value().matches("\\d{1,18}")) fail(LockRequests.noLock(key));
    else claimAfter(last, Long.parseLong(last.value()));
  }

  private void claimAfter(LockTicket last, long lastBeginMs) {
    double earlyMs = EARLY_SHARE * periodMs;
    long periods = (long) Math.floor((ticket.atMs() + earlyMs - lastBeginMs) / periodMs);
    // Two machines that start together may be on both sides of a border.
    if (periods < 1 || ticket.atMs() < last.atMs() + earlyMs) {
      succeed(false);
      return;
    }
    long beginMs = lastBeginMs + periods * periodMs;
    double borderMs = BORDER_SHARE * periodMs;
    double veryLateMs = periodMs - earlyMs - borderMs;
    long lastLateMs = last.atMs() - lastBeginMs;
    boolean wasAtBorder = lastLateMs > veryLateMs || lastLateMs < borderMs - earlyMs;
    if (wasAtBorder && ticket.atMs() - beginMs > veryLateMs) beginMs += (long) borderMs;
    List<LockRequests.Edit> eviction = List.of(new LockRequests.Edit(LockRequests.Verb.EVICT, last.withValue(null)));
    claim(beginMs, eviction, first -> succeed(ticket.hasHolderOf(first)));
  }

  private void claim(long beginMs, List<LockRequests.Edit> before, Consumer<LockTicket> onFirst) {
    List<LockRequests.Edit> edits = new ArrayList<>(before);
    edits.add(new LockRequests.Edit(LockRequests.Verb.TAKE, ticket.withValue(Long.toString(beginMs))));
    SerialCall<Optional<LockRequests.View>> call = new SerialCall<>(engine, LockRequests.edit(key, edits), timeoutMs);
    running = call;
    // The repeat of a claim may find that it has lapsed.
    Consumer<LockRequests.View> onView = view -> onFirst.accept(view.first() == null ? ticket : view.first());
    call.startInside(
        reply -> reply.ifPresentOrElse(onView, () -> fail(LockRequests.noLock(key))),
        this::fail);
  }
}
