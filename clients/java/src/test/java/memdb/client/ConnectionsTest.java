package memdb.client;

import static memdb.client.Checks.failure;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

/** Finding nodes, following the topology, and connections that end. */
class ConnectionsTest extends WithFakeNodes {
  private final BlockingQueue<String> events = new LinkedBlockingQueue<>();
  private final ClusterListener listener = new ClusterListener() {
    @Override
    public void onNodeUp(int node, String address) {
      events.add("up " + node);
    }

    @Override
    public void onNodeDown(int node, String address, MemDbException reason) {
      events.add("down " + node + ": " + reason.getMessage());
    }

    @Override
    public void onTopology(Topology topology) {
      events.add("epoch " + topology.epoch());
    }
  };

  @Test
  void aNewerTopologyIsFollowedAndTheListenerHearsOfItInOrder() {
    connect(1, builder -> builder.listener(listener));
    assertEquals(List.of("epoch 1", "up 1"), List.of(event(), event()));
    CompletableFuture<?> read = async.get("k");
    FakeNode.Asked asked = asked(1);
    FakeNode removed = cluster.nodes.set(0, new FakeNode(cluster, 2));
    cluster.epoch = 2;
    pass(100);
    asked.value("v");
    Checks.result(read);
    assertEquals("epoch 2", event());
    assertEquals(Set.of("up 2", "down 1"), Set.of(event().split(":")[0], event().split(":")[0]));
    assertEquals(List.of(2), db.topology().nodes().stream().map(Topology.Member::number).toList());
    async.get("k");
    asked(2);
    removed.stop();
  }

  @Test
  void aWriteWaitsWhileNoNodeIsConnectedAndLeavesWithTheNextConnection() {
    connect(1);
    async.set("k", "lost");
    asked(1).drop();
    untilStatistics("the connection is lost", statistics -> statistics.connectionsLost() == 1);
    CompletableFuture<Void> write = async.set("k", "v");
    assertEquals(1, db.statistics().queued());
    pass(40);
    asked(1).confirm();
    Checks.result(write);
    assertEquals(1, db.statistics().reconnects());
  }

  @Test
  void withoutAnyNodeACallIsUnavailableAtItsDeadline() {
    connect(1);
    node(1).stop();
    untilStatistics("the connection is lost", statistics -> statistics.connectionsLost() == 1);
    CompletableFuture<Void> write = async.set("k", "v");
    pass(2000);
    Checks.says(node(1).address(), failure(ErrorCode.UNAVAILABLE, Outcome.NOT_APPLIED, write));
  }

  @Test
  void aSerialCallWaitsForAConnectionAndForItsAnswerAsLongAsItsCallerSaid() {
    connect(1);
    node(1).stop();
    untilStatistics("the connection is lost", statistics -> statistics.connectionsLost() == 1);
    CompletableFuture<Boolean> cas = async.cas("k", null, "v");
    pass(1999);
    assertEquals(1, db.statistics().inProgress());
    pass(1);
    Checks.says("within 2000 ms", failure(ErrorCode.UNAVAILABLE, Outcome.NOT_APPLIED, cas));
  }

  @Test
  void aSerialCallThatNoOwnerAnswersNamesTheTimeOfItsCaller() {
    connect(2);
    CompletableFuture<Boolean> cas = async.cas("k", null, "v");
    asked(1);
    pass(800);
    asked(2);
    pass(1200);
    Checks.says("No answer came within 2000 ms", failure(ErrorCode.TIMEOUT, Outcome.UNKNOWN, cas));
  }

  @Test
  void aNodeThatComesBackAtAnotherAddressIsFoundThere() {
    connect(2);
    node(1).stop();
    node(1).listen();
    passUntil("node 1 is connected again",
        () -> db.statistics().reconnects() > 0 && db.statistics().connections() == 2);
    assertEquals(node(1).address(), db.topology().nodes().get(0).address());
  }

  @Test
  void aNodeWhoseAdvertisedNameIsUnknownIsDialedAtItsSeedAgain() {
    cluster = new FakeCluster(1, 2);
    for (FakeNode node : cluster.nodes) node.advertised = "inner.test:" + node.number;
    Checks.result(open(MemDb.builder(FakeCluster.url(cluster.nodes))));
    assertEquals(2, db.statistics().connections());
    async.set("k", "v");
    asked(1).drop();
    untilStatistics("node 1 is connected again", now -> now.reconnects() == 1 && now.connections() == 2);
  }

  /** By src/test/hosts, nothing listens at the first address of this name. */
  @Test
  void everyAddressOfANameIsTried() throws IOException {
    cluster = new FakeCluster(1, 1);
    assertEquals("127.0.0.2", InetAddress.getByName("seeds.test").getHostAddress());
    CompletableFuture<MemDb> opened =
        open(MemDb.builder(FakeCluster.url(cluster.nodes).replace("127.0.0.1", "seeds.test")));
    assertEquals(1, Checks.result(opened).statistics().connections());
  }

  @Test
  void aConnectionWhoseOtherEndSaysNothingIsGivenUp() {
    connect(1, builder -> builder.listener(listener));
    assertEquals(List.of("epoch 1", "up 1"), List.of(event(), event()));
    node(1).isMute = true;
    for (int beat = 0; beat < 6; beat++) pass(1000);
    assertEquals(1, db.statistics().connections());
    pass(1000);
    assertTrue(event().matches("down 1: .*it said nothing for 6000 ms."));
  }

  @Test
  void aSeedThatAcceptsAndSaysNothingDoesNotHoldUpTheOthers() throws IOException {
    cluster = new FakeCluster(1, 1);
    try (ServerSocket mute = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      String url = FakeCluster.url(cluster.nodes).replace("@", "@127.0.0.1:" + mute.getLocalPort() + ",");
      CompletableFuture<MemDb> opened = open(MemDb.builder(url).connectTimeout(Duration.ofDays(1)));
      passUntil("the client is open", opened::isDone);
      assertEquals(1, opened.join().topology().nodes().size());
    }
  }

  @Test
  void aKeyThatTheNodesDoNotKnowFailsAtOnce() {
    cluster = new FakeCluster(1, 2);
    cluster.replaceSecret();
    CompletableFuture<MemDb> opened = open(MemDb.builder(FakeCluster.url(cluster.nodes)));
    Checks.says("Check the key id, the secret", failure(ErrorCode.AUTHENTICATION_FAILED, Outcome.NOT_APPLIED, opened));
  }

  @Test
  void aWatchEndsSoonOnceNoNodeTakesTheKey() {
    connect(2);
    CompletableFuture<?> next = Checks.beside(() -> db.watch("").iterator().hasNext());
    FakeNode.Asked poll = Checks.next(cluster.requests, "the watch asks");
    cluster.replaceSecret();
    poll.drop();
    for (FakeNode node : cluster.nodes) node.sockets.forEach(FakeNode::close);
    passUntil("the watch ends", next::isDone);
    failure(ErrorCode.AUTHENTICATION_FAILED, Outcome.NOT_APPLIED, next);
  }

  @Test
  void aCallWithAnEndedSecretSaysSo() {
    connect(2);
    cluster.replaceSecret();
    for (FakeNode node : cluster.nodes) node.sockets.forEach(FakeNode::close);
    passUntil("both nodes refuse", () -> engine.loop.get(engine.connections::isKeyRefused));
    CompletableFuture<Void> write = async.set("k", "1");
    pass(5);
    assertFalse(failure(ErrorCode.AUTHENTICATION_FAILED, Outcome.NOT_APPLIED, write).isRetryable());
  }

  @Test
  void aClusterOfAnOlderFormatIsRefused() {
    cluster = new FakeCluster(1, 1);
    cluster.format = Wire.FORMAT_OLDEST - 1;
    CompletableFuture<MemDb> opened = open(MemDb.builder(FakeCluster.url(cluster.nodes)));
    Checks.says("has format 8", failure(ErrorCode.UNSUPPORTED_VERSION, Outcome.NOT_APPLIED, opened));
  }

  @Test
  void aPauseOfTheProgramFailsNoCall() {
    connect(1);
    CompletableFuture<Void> write = async.set("k", "1");
    FakeNode.Asked asked = asked(1);
    stand(3000);
    engine.loop.fireTimers();
    asked.confirm();
    Checks.result(write);
  }

  @Test
  void afterAPauseAWriteWaitsUntilItsConnectionHasAnswered() {
    connect(1);
    node(1).holdsPings = true;
    stand(40_000);
    CompletableFuture<Void> write = async.set("k", "1");
    FakeNode.Asked ping = asked(1);
    assertEquals(Wire.PING, ping.opcode());
    node(1).holdsPings = false;
    ping.drop();
    passUntil("the write is sent", () -> cluster.requests.stream().anyMatch(one -> one.opcode() == Wire.SET));
    cluster.requests.removeIf(one -> one.opcode() == Wire.PING);
    asked(1).confirm();
    Checks.result(write);
  }

  @Test
  void whenNoSeedAnswersTheFailureNamesThem() throws IOException {
    cluster = new FakeCluster(1, 0);
    try (ServerSocket mute = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      String seed = "127.0.0.1:" + mute.getLocalPort();
      CompletableFuture<MemDb> opened = open(MemDb.builder(FakeCluster.url(List.of()) + seed));
      Checks.until("the seed is dialed", () -> engine.loop.get(() -> !engine.links.isEmpty()));
      pass(5000);
      Checks.says(seed + " within 5000 ms", failure(ErrorCode.UNAVAILABLE, Outcome.NOT_APPLIED, opened));
    }
  }

  @Test
  void theClusterOfMostSeedsIsTakenWhoeverAnswersFirst() {
    cluster = new FakeCluster(1, 2);
    FakeCluster stranger = new FakeCluster(2, 1);
    CompletableFuture<MemDb> opened =
        open(MemDb.builder(FakeCluster.url(List.of(stranger.nodes.get(0), node(1), node(2)))));
    Checks.until("the cluster is chosen", () -> engine.loop.get(() -> !engine.clusterId.equals(Handshake.NO_CLUSTER)));
    pass(100);
    assertEquals(2, Checks.result(opened).topology().nodes().size());
    stranger.stop();
  }

  @Test
  void seedsOfTwoClustersWithoutAMajorityAreRefused() {
    cluster = new FakeCluster(1, 1);
    FakeCluster stranger = new FakeCluster(2, 1);
    CompletableFuture<MemDb> opened = open(MemDb.builder(FakeCluster.url(List.of(stranger.nodes.get(0), node(1)))));
    Checks.says(node(1).address(), failure(ErrorCode.WRONG_CLUSTER, Outcome.NOT_APPLIED, opened));
    stranger.stop();
  }

  /** The moment of the hang-up moves through the start of the thread that dials. */
  @Test
  void aDialThatIsGivenUpAtAnyMomentLeavesNoConnectionOpen() {
    connect(1);
    List<Link> kept = new ArrayList<>();
    for (int dial = 0; dial < 600; dial++) {
      Link link = engine.loop.get(() -> new Link(engine, Address.parse(node(1).address()), (closed, error) -> {}));
      // The collector would close the socket of a link that is forgotten.
      kept.add(link);
      for (long end = System.nanoTime() + dial * 250; System.nanoTime() < end; ) Thread.onSpinWait();
      engine.loop.run(link::drain);
    }
    assertNothingMoreIsSent();
    assertTrue(kept.stream().noneMatch(Link::isReady));
  }

  @Test
  void aListenerThatThrowsIsReportedAndHearsOfLaterEvents() {
    Thread.UncaughtExceptionHandler usual = Thread.getDefaultUncaughtExceptionHandler();
    Thread.setDefaultUncaughtExceptionHandler((thread, thrown) -> events.add(thrown.getMessage()));
    try {
      connect(2, builder -> builder.listener(new ClusterListener() {
        @Override
        public void onNodeUp(int node, String address) {
          throw new IllegalStateException("node " + node);
        }
      }));
      assertEquals(Set.of("node 1", "node 2"), Set.of(event(), event()));
    } finally {
      Thread.setDefaultUncaughtExceptionHandler(usual);
    }
  }

  private String event() {
    return Checks.next(events, "the listener is told");
  }
}
