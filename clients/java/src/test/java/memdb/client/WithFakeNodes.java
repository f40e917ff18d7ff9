package memdb.client;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;

/** A client of fake nodes. Its clock is frozen until the test advances it, so a busy machine changes nothing. */
abstract class WithFakeNodes {
  FakeCluster cluster;
  MemDb db;
  AsyncMemDb async;
  Engine engine;
  /** By so much the wall clock has run further than the monotonic one. */
  final AtomicLong suspendedMs = new AtomicLong();
  private final AtomicLong nanoseconds = new AtomicLong();

  void connect(int nodes) {
    connect(nodes, builder -> builder);
  }

  /** The client repeats no plain write, unless the settings say so. */
  void connect(int nodes, UnaryOperator<ClientBuilder> settings) {
    cluster = new FakeCluster(1, nodes);
    Checks.result(open(settings.apply(MemDb.builder(FakeCluster.url(cluster.nodes.subList(0, 1))).repeatWrites(false))));
  }

  CompletableFuture<MemDb> open(ClientBuilder builder) {
    engine = builder.clock(nanoseconds::get).build();
    engine.loop.latenessMsMax = Double.POSITIVE_INFINITY;
    long startMs = System.currentTimeMillis();
    engine.loop.wallClock = () -> startMs + nanoseconds.get() / 1_000_000 + suspendedMs.get();
    db = new MemDb(engine);
    async = db.async();
    return Checks.beside(() -> {
      engine.open();
      return db;
    });
  }

  FakeNode node(int number) {
    return cluster.nodes.get(number - 1);
  }

  void pass(long ms) {
    nanoseconds.addAndGet(ms * 1_000_000);
    engine.loop.fireTimers();
  }

  /** Advances the clock as a pause of the whole program does. From then on, any long step is a pause. */
  void stand(long ms) {
    engine.loop.latenessMsMax = 50;
    nanoseconds.addAndGet(ms * 1_000_000);
  }

  /** Advances the clock by a millisecond per poll until the condition holds. */
  void passUntil(String what, Supplier<Boolean> holds) {
    Checks.until(what, () -> {
      if (holds.get()) return true;
      pass(1);
      return false;
    });
  }

  /** The next request of any node, which must be one to this node. */
  FakeNode.Asked asked(int node) {
    FakeNode.Asked asked = Checks.next(cluster.requests, "node " + node + " is asked");
    assertEquals(node, asked.node().number);
    return asked;
  }

  void untilStatistics(String what, Predicate<Statistics> hold) {
    Checks.until(what, () -> hold.test(db.statistics()));
  }

  /** Closes the client, and sees that it has sent nothing which the test has not taken. */
  void assertNothingMoreIsSent() {
    db.close();
    Checks.until("the connections end", () -> cluster.nodes.stream().allMatch(node -> node.sockets.isEmpty()));
    assertEquals(List.of(), List.copyOf(cluster.requests));
  }

  @AfterEach
  void end() {
    Thread.interrupted();
    cluster.stop();
    engine.loop.latenessMsMax = Double.POSITIVE_INFINITY;
    CompletableFuture<Void> closed = CompletableFuture.runAsync(db::close, work -> Loop.daemon("test", work).start());
    Checks.until("the client is closed", () -> {
      pass(1000);
      return closed.isDone();
    });
    assertEquals(0, db.statistics().inProgress() + db.statistics().queued());
  }
}
