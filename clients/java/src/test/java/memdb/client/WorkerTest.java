package memdb.client;

import static memdb.client.Checks.next;
import static memdb.client.Checks.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Jobs, on the nodes of {@link SpaceTest}. */
class WorkerTest {
  private static MemDb db;

  private final BlockingQueue<String> seen = new LinkedBlockingQueue<>();
  private final BlockingQueue<Throwable> errors = new LinkedBlockingQueue<>();

  @BeforeAll
  static void connect() {
    assumeTrue(SpaceTest.URL != null, "test/system/java/java.long.test.ts starts the cluster of these tests");
    db = MemDb.builder(SpaceTest.URL).keyPrefix("java:").connectTimeout(Checks.PATIENCE).connect();
  }

  @AfterAll
  static void close() {
    if (db != null) db.close();
  }

  @Test
  void theJobsWithAKeyRunInTheOrderOfTheirCommits() {
    Space space = db.space("ordered");
    refusal(ErrorCode.BAD_REQUEST, () -> space.enqueue("order", "no JSON"));
    refusal(ErrorCode.BAD_REQUEST, () -> space.enqueue("order", "0", Option.skipIfWaiting()));
    space.enqueue("order", "0", Option.key("k"), Option.delay(Duration.ofHours(1)));
    space.enqueue("order", "0", Option.key("cancelled"), Option.at(Instant.now().plusSeconds(3600)));
    space.transaction(tx -> {
      tx.enqueue("order", "1", Option.key("k"), Option.replaceWaiting());
      tx.enqueue("order", "2", Option.key("k"));
      tx.cancel("order", "cancelled");
      return null;
    });
    assertEquals(Optional.empty(), space.enqueue("order", "0", Option.key("k"), Option.skipIfWaiting()));
    String id = space.enqueue("order", "3", Option.key("k")).orElseThrow();
    Worker worker = db.work("order", job -> seen.add(job.data().equals("3") ? job.id() : job.space().name() + job.data()));
    assertEquals(List.of("ordered1", "ordered2", id), Stream.generate(() -> next(seen, "a job runs")).limit(3).toList());
    worker.close();
    assertEquals(List.of(0L, 0L), List.of(space.size().jobs(), space.cancel("order", "k")));
  }

  @Test
  void aJobOfTypeScriptRunsOnAThreadThatIsVirtualWhereItCanBe() {
    Worker worker = db.work("to-java", job ->
        seen.addAll(List.of(job.data() + job.key().orElseThrow(), Thread.currentThread().toString())));
    assertEquals("{\"from\":\"TypeScript\"}7", next(seen, "the job runs"));
    assertEquals(Runtime.version().feature() >= 21, next(seen, "the job runs").startsWith("VirtualThread"));
    worker.close();
  }

  @Test
  void onceAndFinishTakeEffectOnceAlthoughTheHandlerFails() {
    Space payer = db.space("payer");
    Space payee = db.space("payee");
    payer.enqueue("pay", "{}");
    Worker worker = quick("pay").start(job -> {
      if (job.attempt() == 1) refusal(ErrorCode.BAD_REQUEST, () -> job.once(payee, tx -> "no JSON"));
      String result = job.once(payee, tx -> {
        tx.add("credit", 5);
        return "" + job.attempt();
      });
      refusal(ErrorCode.BAD_REQUEST, () -> job.once(payee, tx -> null));
      if (job.attempt() == 2) seen.add(result + " " + job.finish(tx -> tx.add("credit", -5)));
      throw new IllegalStateException("attempt " + job.attempt());
    });
    assertEquals("1 -5", next(seen, "the job finishes"));
    worker.close();
    assertEquals(List.of("attempt 1", "attempt 2"), errors.stream().map(Throwable::getMessage).toList());
    assertEquals(List.of(Optional.of("5"), 0L, 1L), List.of(payee.get("credit"), payer.size().jobs(), payee.size().receipts()));
  }

  @Test
  void aWorkerRunsAtMostItsConcurrency() {
    IntStream.range(0, 30).forEach(at -> db.space("crowd:" + at % 6).enqueue("crowd", "" + at));
    Semaphore places = new Semaphore(3);
    Worker worker = quick("crowd").concurrency(3).start(job -> {
      assertTrue(places.tryAcquire());
      job.finish(tx -> tx.add("done", 1));
      places.release();
      seen.add(job.data());
    });
    assertEquals(30, Stream.generate(() -> next(seen, "a job runs")).limit(30).distinct().count());
    worker.close();
    assertEquals(List.of(), List.copyOf(errors));
  }

  @Test
  void aHandlerIsInterruptedWhenItsLeaseIsLostAndCannotFinishThen() {
    Space space = db.space("lost");
    space.enqueue("lose", "{}");
    Worker worker = quick("lose").lease(Duration.ofSeconds(1)).start(job -> {
      space.drop();
      assertThrows(InterruptedException.class, new CountDownLatch(1)::await);
      job.finish(tx -> tx.add("never", 1));
    });
    Checks.is(ErrorCode.LEASE_LOST, Outcome.NOT_APPLIED, next(errors, "the attempt fails"));
    worker.close();
    assertFalse(space.contains("never"));
  }

  @Test
  void anAttemptFailsAtItsTimeoutButDoesNotCountIfItsWorkerStops() {
    db.space("slow").enqueue("slow", "{}");
    Job.Handler waits = job -> {
      seen.add("attempt " + job.attempt());
      new CountDownLatch(1).await();
    };
    Worker stopped = quick("slow").start(waits);
    assertEquals("attempt 1", next(seen, "the job runs"));
    stopped.stop(Duration.ZERO);
    Worker impatient = quick("slow").timeout(Duration.ofMillis(50)).attempts(2).start(waits);
    assertEquals(List.of("attempt 1", "attempt 2"), List.of(next(seen, "the job runs"), next(seen, "it runs again")));
    impatient.close();
    assertEquals(List.of(2, 1L), List.of(errors.size(), db.space("slow").size().jobs()));
  }

  @Test
  void closingTheClientLetsItsRunningJobsEnd() {
    MemDb own = MemDb.builder(SpaceTest.URL).keyPrefix("java:").connectTimeout(Checks.PATIENCE).connect();
    db.space("closing").enqueue("closing", "{}");
    Thread closer = new Thread(own::close);
    own.work("closing", job -> {
      closer.start();
      Checks.until("the close waits", () -> closer.getState() == Thread.State.WAITING);
      seen.add(job.finish(tx -> "finished"));
    });
    assertEquals("finished", next(seen, "the job finishes"));
    Checks.until("the client is closed", () -> !closer.isAlive());
    refusal(ErrorCode.CLIENT_CLOSED, () -> own.work("closing", job -> {}));
  }

  private WorkerBuilder quick(String queue) {
    return db.worker(queue).backoff(Duration.ZERO).onError((error, job) -> errors.add(error));
  }
}
