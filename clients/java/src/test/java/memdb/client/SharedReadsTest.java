package memdb.client;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Which replica gets a read, where all partitions prefer node 1. */
class SharedReadsTest extends WithFakeNodes {
  private static final int READS = 3 * 64;

  private void connectToOneOrder(int maxInFlight) {
    cluster = new FakeCluster(1, 3);
    cluster.partitions = 4;
    cluster.hasOneOrder = true;
    Checks.result(open(MemDb.builder(FakeCluster.url(cluster.nodes)).maxInFlight(maxInFlight)));
    untilStatistics("all nodes are connected", statistics -> statistics.connections() == 3);
  }

  @Test
  void allReplicasShareTheQuorumReadsUntilTheClientWritesAtOne() {
    connectToOneOrder(16);
    assertEquals(Set.of(1, 2, 3), readers());
    assertEquals(Set.of(1), readers(Consistency.ONE));
    CompletableFuture<Void> write = async.set("other", "1", Consistency.ONE);
    asked(1).confirm();
    Checks.result(write);
    assertEquals(Set.of(1), readers());
  }

  @Test
  void aWriteWaitsForASharedRead() {
    connectToOneOrder(16);
    CompletableFuture<Optional<String>> read = async.get("k");
    FakeNode.Asked shared = next();
    while (shared.node().number == 1) {
      shared.value("old");
      Checks.result(read);
      read = async.get("k");
      shared = next();
    }
    CompletableFuture<Void> write = async.set("k", "new");
    assertEquals(1, db.statistics().queued());
    shared.value("old");
    asked(1).confirm();
    Checks.result(write);
    assertEquals(Optional.of("old"), Checks.result(read));
  }

  @Test
  void noReadIsSharedToAConnectionThatIsFull() {
    connectToOneOrder(1);
    Set<Integer> full = new HashSet<>();
    for (int at = 0; at < READS; at++) {
      CompletableFuture<Optional<String>> read = async.get("k" + full.size());
      FakeNode.Asked asked = next();
      if (asked.node().number == 1) {
        asked.value("v");
        Checks.result(read);
      } else {
        full.add(asked.node().number);
      }
    }
    assertEquals(Set.of(2, 3), full);
  }

  private Set<Integer> readers(Option... options) {
    Set<Integer> nodes = new HashSet<>();
    for (int at = 0; at < READS; at++) {
      CompletableFuture<Optional<String>> read = async.get("k", options);
      FakeNode.Asked asked = next();
      nodes.add(asked.node().number);
      asked.value("v");
      Checks.result(read);
    }
    return nodes;
  }

  private FakeNode.Asked next() {
    return Checks.next(cluster.requests, "a node is asked");
  }
}
