package memdb.client;

import static memdb.client.Checks.failure;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

/** A cluster that is bootstrapped again at the same addresses. */
class ResetTest extends WithFakeNodes {
  private final BlockingQueue<List<UUID>> resets = new LinkedBlockingQueue<>();

  private void connect(int nodes, boolean hasDisks) {
    cluster = new FakeCluster(1, nodes);
    cluster.hasDisks = hasDisks;
    cluster.epoch = 5;
    cluster.counter = 1L << 40;
    Checks.result(open(MemDb.builder(FakeCluster.url(cluster.nodes)).timeout(Duration.ofMinutes(5))
        .listener(new ClusterListener() {
          @Override
          public void onReset(UUID formerClusterId, UUID clusterId) {
            resets.add(List.of(formerClusterId, clusterId));
          }
        })));
  }

  /** All connections end, and new ones find a cluster without disks of this name. */
  private void refound(long name) {
    cluster.hasDisks = false;
    cluster.id = name;
    cluster.founding = name == 0 ? 0 : 7;
    cluster.epoch = 1;
    cluster.counter = 10;
    restartFirstNode();
  }

  private void restartFirstNode() {
    node(1).sockets.forEach(FakeNode::close);
    untilStatistics("the connection is lost", statistics -> statistics.connectionsLost() == 1);
  }

  private void assertStays(int connections) {
    int before = node(1).welcomes.get();
    passUntil("node 1 was dialed three times", () -> node(1).welcomes.get() >= before + 3);
    assertEquals(connections, db.statistics().connections());
    assertEquals(5, db.topology().epoch());
    assertTrue(resets.isEmpty());
  }

  @Test
  void aClusterWithoutDisksIsFollowedAndASerialCallInFlightIsNotRepeatedThere() {
    connect(1, false);
    UUID former = db.topology().clusterId();
    CompletableFuture<Boolean> cas = async.cas("k", null, "v");
    asked(1);
    refound(1);
    CompletableFuture<Void> unsent = async.set("k", "w", Consistency.SERIAL);
    passUntil("the call in flight ends", cas::isDone);
    MemDbException lost = failure(ErrorCode.CONNECTION_LOST, Outcome.UNKNOWN, cas);
    Checks.says("restarted without its data", lost);
    assertEquals(List.of(former, db.topology().clusterId()), Checks.next(resets, "the listener is told"));
    assertNotEquals(former, db.topology().clusterId());

    FakeNode.Asked asked = asked(1);
    assertEquals(List.of(Wire.SET, 11L), List.of(asked.opcode(), asked.counter()));
    asked.confirm();
    Checks.result(unsent);
    assertEquals(Resolution.UNKNOWN, db.resolve(lost.operationId().orElseThrow()));
    assertNothingMoreIsSent();
  }

  @Test
  void aScanDoesNotGoOnInTheNewCluster() {
    connect(1, false);
    Cursor<String> keys = db.keys("");
    CompletableFuture<?> first = keys.nextAsync();
    asked(1).reply(0, new BodyWriter(16).zeros(4).u32(0).u32(9).u32(0).finish());
    asked(1);
    refound(1);
    passUntil("the scan ends", first::isDone);
    Checks.says("restarted without its data", failure(ErrorCode.CONNECTION_LOST, Outcome.NOT_APPLIED, first));
  }

  @Test
  void aClusterWithDisksStaysPinned() {
    connect(1, true);
    refound(1);
    assertStays(0);
  }

  @Test
  void aClusterOfAnotherNameIsNotFollowed() {
    connect(1, false);
    refound(2);
    assertStays(0);
  }

  @Test
  void aNodeThatIsInNoClusterYetIsNotUsed() {
    connect(1, false);
    refound(0);
    assertStays(0);
  }

  @Test
  void theClientStaysWhileANodeOfItsClusterAnswers() {
    connect(2, false);
    node(1).hasSplit = true;
    restartFirstNode();
    assertStays(1);
  }
}
