package memdb.client;

import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Measures the round-trip time to each zone, and has the routes prefer the nearest (docs/design/client.md#zones). A cluster
 * of one zone gets no pings, and its routes stay as they are.
 *
 * <p>Routes change only when the topology does, a zone is first measured, or no request is in flight. Otherwise a call
 * could overtake an earlier one to its key on another connection.
 */
final class ZoneDistances {
  /** A zone's first measurement is the best of this many pings, one after the other. */
  private static final int FIRST_PINGS = 3;
  private static final int SAMPLES_KEPT = 8;
  private static final int PING_TIMEOUT_MS = 5000;
  /** A zone counts as equally near as another if its round trip is at most this much longer. */
  private static final double EQUALLY_NEAR_FACTOR = 1.25;
  private static final double EQUALLY_NEAR_EXTRA_MS = 1;

  private static final class Zone {
    final Deque<Double> samplesMs = new ArrayDeque<>();
    boolean isPinging;

    boolean isMeasured() {
      return samplesMs.size() >= FIRST_PINGS;
    }

    /** The shortest sample, since queues and pauses only add time. */
    double roundTripMs() {
      return isMeasured() ? Collections.min(samplesMs) : Double.POSITIVE_INFINITY;
    }
  }

  private final Engine engine;
  private final Runnable onFirstMeasured;
  private Map<String, Zone> zones = Map.of();
  private Map<String, Integer> ranks = Map.of();
  private int pingRounds;

  ZoneDistances(Engine engine, Runnable onFirstMeasured) {
    this.engine = engine;
    this.onFirstMeasured = onFirstMeasured;
  }

  /**
   * Ranks zones by distance, the nearest lowest. {@code ownZone}, which may be null, is first. Zones with similar
   * round-trip times share a rank, so that noise does not send all traffic to one of them.
   */
  static Map<String, Integer> rank(Map<String, Double> roundTripsMs, String ownZone) {
    Map<String, Integer> ranks = new HashMap<>();
    if (ownZone != null && roundTripsMs.containsKey(ownZone)) ranks.put(ownZone, 0);
    int rank = ranks.size() - 1;
    double equallyNearUpToMs = -1;
    for (String zone : roundTripsMs.keySet().stream().sorted(Comparator.comparing(roundTripsMs::get)).toList()) {
      if (zone.equals(ownZone)) continue;
      if (roundTripsMs.get(zone) > equallyNearUpToMs) {
        rank++;
        equallyNearUpToMs = roundTripsMs.get(zone) * EQUALLY_NEAR_FACTOR + EQUALLY_NEAR_EXTRA_MS;
      }
      ranks.put(zone, rank);
    }
    return ranks;
  }

  /** The zones whose nodes get requests first. */
  List<String> nearest() {
    return ranks.keySet().stream().filter(zone -> ranks.get(zone) == 0).sorted().toList();
  }

  /** Whether the first measurement of a zone is under way. */
  boolean isMeasuring() {
    return zones.values().stream().anyMatch(zone -> zone.isPinging && !zone.isMeasured());
  }

  /** The dispatcher has new routes. */
  void onRoutes(Routes routes) {
    Map<String, Zone> former = zones;
    zones = new HashMap<>();
    for (Dialer node : routes.nodes) zones.computeIfAbsent(node.zone, name -> former.getOrDefault(name, new Zone()));
    if (!zones.keySet().equals(former.keySet())) ranks = rankByMeasurements();
    routes.preferZones(ranks);
  }

  void onUp(Dialer node) {
    Zone zone = zones.get(node.zone);
    if (zone != null && !zone.isMeasured()) ping(zone, node.up);
  }

  /** Pings one node of each zone, another each time. Called once a second. */
  void onHeartbeat() {
    Routes routes = engine.dispatcher.routes;
    if (zones.size() < 2 || routes == null) return;
    if (engine.links.stream().allMatch(Link::isIdle)) updateRoutes();
    pingRounds++;
    zones.forEach((name, zone) -> {
      List<Dialer> nodes = routes.nodes.stream().filter(node -> node.up != null && node.zone.equals(name)).toList();
      if (!nodes.isEmpty()) ping(zone, nodes.get(Math.floorMod(pingRounds, nodes.size())).up);
    });
  }

  private void ping(Zone zone, Link link) {
    if (zones.size() < 2 || zone.isPinging || !link.takesPing()) return;
    zone.isPinging = true;
    double sentMs = engine.loop.nowMs();
    engine.dispatcher.ask(link, Heartbeat.PING, PING_TIMEOUT_MS, Receiver.soon(
        engine.loop, pong -> onPong(zone, link, engine.loop.nowMs() - sentMs), error -> zone.isPinging = false));
  }

  private void onPong(Zone zone, Link link, double roundTripMs) {
    boolean wasMeasured = zone.isMeasured();
    zone.isPinging = false;
    zone.samplesMs.addLast(roundTripMs);
    if (zone.samplesMs.size() > SAMPLES_KEPT) zone.samplesMs.removeFirst();
    if (!zone.isMeasured()) {
      ping(zone, link);
    } else if (!wasMeasured) {
      updateRoutes();
      onFirstMeasured.run();
    }
  }

  private Map<String, Integer> rankByMeasurements() {
    Map<String, Double> roundTripsMs = new HashMap<>();
    zones.forEach((name, zone) -> roundTripsMs.put(name, zone.roundTripMs()));
    return rank(roundTripsMs, engine.settings.zone());
  }

  private void updateRoutes() {
    Map<String, Integer> former = ranks;
    ranks = rankByMeasurements();
    if (!ranks.equals(former) && engine.dispatcher.routes != null) engine.dispatcher.routes.preferZones(ranks);
  }
}
