package memdb.client;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ZoneDistancesTest extends WithFakeNodes {
  /** Nodes 1 to 3 in the zones a to c. The preference list begins with node 1. */
  private String startZones() {
    cluster = new FakeCluster(1, 3);
    for (FakeNode node : cluster.nodes) node.zone = String.valueOf((char) ('a' + node.number - 1));
    return FakeCluster.url(cluster.nodes.subList(0, 1));
  }

  private void assertGetGoesTo(int node) {
    var read = async.get("key");
    asked(node).value("found");
    Checks.result(read);
  }

  @Test
  void requestsGoToTheZoneOfTheUrl() {
    Checks.result(open(MemDb.builder(startZones() + "/?zone=c")));
    assertEquals(List.of("c"), db.nearestZones());
    assertGetGoesTo(3);
  }

  @Test
  void theBuilderOverridesTheZoneOfTheUrlAndAnotherZoneServesWhileThatIsDown() {
    Checks.result(open(MemDb.builder(startZones() + "/?zone=c").zone("b")));
    assertGetGoesTo(2);
    node(2).stop();
    untilStatistics("the loss is noticed", statistics -> statistics.connections() == 2);
    assertGetGoesTo(1);
    Checks.says("name of a zone", Checks.refusal(ErrorCode.BAD_REQUEST, () -> MemDb.builder(url()).zone("")));
    Checks.says("name of a zone", Checks.refusal(ErrorCode.BAD_REQUEST, () -> MemDb.builder(url() + "/?zone=")));
  }

  @Test
  void withoutAZoneRequestsGoToTheOneThatAnswersPingsSoonest() {
    String url = startZones();
    node(1).holdsPings = true;
    node(3).holdsPings = true;
    CompletableFuture<MemDb> opening = open(MemDb.builder(url));
    Checks.until("zone b is measured", () -> db.nearestZones().equals(List.of("b")));
    for (int ping = 0; ping < 3; ping++) {
      List<FakeNode.Asked> held =
          List.of(Checks.next(cluster.requests, "a ping"), Checks.next(cluster.requests, "a ping"));
      pass(40);
      held.forEach(asked -> asked.reply(0, asked.body()));
    }
    Checks.result(opening);
    assertEquals(List.of("b"), db.nearestZones());
    assertGetGoesTo(2);
  }

  @Test
  void zonesWithSimilarRoundTripsAreEquallyNear() {
    Checks.result(open(MemDb.builder(startZones() + "/?zone=elsewhere")));
    assertEquals(List.of("a", "b", "c"), db.nearestZones());
    assertGetGoesTo(1);
    Map<String, Double> roundTripsMs = Map.of("a", 0.2, "b", 0.9, "c", 40.0, "d", 48.0, "e", 80.0);
    assertEquals(Map.of("a", 0, "b", 0, "c", 1, "d", 1, "e", 2), ZoneDistances.rank(roundTripsMs, null));
    assertEquals(Map.of("a", 1, "b", 1, "c", 2, "d", 2, "e", 0), ZoneDistances.rank(roundTripsMs, "e"));
  }

  private String url() {
    return FakeCluster.url(cluster.nodes);
  }
}
