package memdb.client;

import java.util.ArrayList;
import java.util.List;

/**
 * Asks one node which spaces have jobs due, and passes on as many offers as the worker has room for
 * (docs/design/jobs.md#offers). It runs on a thread of its own until that is interrupted.
 */
final class OfferPoll {
  private static final int WAIT_MS = 60_000;
  /**
   * The time for an answer beyond that. A poll that does not wait has reserved room, which a frozen node must not keep long.
   */
  private static final int ANSWER_MS = 1000;
  private static final int JOBS_MAX = 1000;
  private static final int PAUSE_FIRST_MS = 50;
  private static final int PAUSE_MAX_MS = 2000;

  private record Offer(byte[] space, int jobs) {}

  private record Offers(boolean hasMore, List<Offer> offers) {}

  final Threads.Stopper stopper = new Threads.Stopper();
  private final Worker worker;
  private final Engine engine;
  private final int node;
  /** The offers for which there was no room. The next poll gives them back. */
  private List<Offer> returned = new ArrayList<>();
  private int failures;

  OfferPoll(Worker worker, Engine engine, int node) {
    this.worker = worker;
    this.engine = engine;
    this.node = node;
  }

  /** In the end it has the node end its poll, so that the next jobs are offered to other workers. */
  void run() {
    stopper.run(() -> {
      try {
        for (boolean hasMore = false; ; ) hasMore = poll(hasMore);
      } catch (InterruptedException stopped) {
        // The worker stops, or the node has left the cluster.
      }
    });
    try {
      if (failures == 0) ask(0, 0);
    } catch (MemDbException unanswered) {
      // The node then offers these jobs again after a second.
    }
  }

  /**
   * A poll that waits reserves no room, since any node may be the next to have a job. The nodes that have more get the
   * room in turn, so the nearest cannot starve the others. Returns whether this node has more.
   */
  private boolean poll(boolean hasMore) throws InterruptedException {
    int reserved = 0;
    try {
      if (hasMore) {
        reserved = worker.reserve(Math.min(JOBS_MAX, worker.shareOfNode()));
        if (reserved == 0 && !returned.isEmpty()) ask(0, 0);
        if (reserved == 0) reserved = worker.awaitRoom(Math.min(JOBS_MAX, worker.shareOfNode()));
      }
      Offers answer = hasMore ? ask(reserved, 0) : ask(Math.max(1, Math.min(JOBS_MAX, worker.room())), WAIT_MS);
      failures = 0;
      returned = new ArrayList<>(answer.offers());
      for (Offer offer : answer.offers()) {
        if (reserved < offer.jobs()) reserved += worker.reserve(offer.jobs() - reserved);
        int jobs = Math.min(offer.jobs(), reserved);
        reserved -= jobs;
        returned.remove(offer);
        if (jobs != 0) worker.take(offer.space(), jobs);
        if (jobs != offer.jobs()) returned.add(0, new Offer(offer.space(), offer.jobs() - jobs));
      }
      return (answer.hasMore() && !answer.offers().isEmpty()) || !returned.isEmpty();
    } catch (MemDbException error) {
      if (Thread.interrupted()) throw new InterruptedException();
      // Other replicas offer the spaces of a node that cannot be reached.
      if (!error.isRetryable() && error.code() != ErrorCode.CONNECTION_LOST) worker.report(error);
    } finally {
      worker.makeRoom(reserved);
    }
    Thread.sleep((long) Retry.backoffMs(failures++, PAUSE_FIRST_MS, PAUSE_MAX_MS));
    return false;
  }

  private Offers ask(int most, int waitMs) {
    if (engine.format < Wire.FORMAT_OF_MARKS) throw Failures.needsMarks();
    byte[] queue = worker.leases.queue();
    byte[] prefix = engine.settings.prefix().bytes();
    int length = 14 + queue.length + prefix.length + returned.stream().mapToInt(offer -> 4 + offer.space().length).sum();
    BodyWriter body = new BodyWriter(length).u32(worker.number).u32(waitMs).u16(most)
        .u16(queue.length).bytes(queue).u16(prefix.length).bytes(prefix);
    for (Offer offer : returned) body.u16(offer.space().length).bytes(offer.space()).u16(offer.jobs());
    returned = new ArrayList<>();
    Request<Offers> request =
        new Request<>(Wire.JOB_OFFERS, Request.Kind.HELD, body.finish(), Request.Target.node(node), OfferPoll::offers);
    return new PlainCall<>(engine, request, waitMs + ANSWER_MS).await();
  }

  private static Offers offers(Frame frame) {
    BodyReader body = frame.body();
    Offers answer = new Offers(body.flag(), new ArrayList<>());
    while (body.remaining() > 0) answer.offers().add(new Offer(body.bytes(body.u16()), body.u16()));
    return answer;
  }
}
