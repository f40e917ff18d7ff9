package memdb.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Finds a node through the seeds, learns the topology from it, and keeps a connection to every node that it names. A
 * node without a connection is dialed at its advertised address, and sought among the seeds that have other names.
 */
final class Connections implements Link.Owner {
  /**
   * How long connect waits for the other nodes after the first one answered, so that requests go straight to replicas.
   */
  private static final int SETTLE_MS = 300;
  /** Pause between topology requests while a node cannot be dialed, since it may have moved. */
  private static final int REFRESH_PAUSE_MS = 1000;

  /** The latest one; null until a node has sent one. */
  Topology topology;
  final ZoneDistances zones;
  private final Engine engine;
  final Heartbeat heartbeat;
  private final TopologyRequest request;
  /** Runs from the first topology until the client is open. */
  private final Loop.Timer settleTimer;
  /** Connections to seeds, until the topology identifies their nodes. */
  private final Set<Link> guests = new LinkedHashSet<>();
  /** The number of the node that last answered at a seed. */
  private final Map<Address, Integer> nodeAt = new HashMap<>();
  private Map<Integer, Dialer> nodes = Map.of();
  private SeedSearch seeds;
  private ContactCheck check;
  /** Why the last dial to a node failed; null once one succeeded. */
  private MemDbException dialError;
  private double refreshedAtMs = Double.NEGATIVE_INFINITY;
  private boolean isClosed;

  Connections(Engine engine) {
    this.engine = engine;
    seeds = new SeedSearch(engine, this, engine.settings.seeds());
    zones = new ZoneDistances(engine, this::openIfSettled);
    heartbeat = new Heartbeat(engine);
    request = new TopologyRequest(engine, this::judge);
    settleTimer = engine.loop.timer(() -> engine.onOpened(null));
  }

  void start() {
    seeds.start();
    heartbeat.start();
  }

  /** Closes every connection once the replies that are due have come. */
  void close() {
    isClosed = true;
    seeds.stop();
    if (check != null) check.stop();
    heartbeat.stop();
    request.stop();
    settleTimer.stop();
    nodes.values().forEach(Dialer::stop);
    List.copyOf(guests).forEach(Link::drain);
  }

  /** The number of connections that take requests. */
  int up() {
    return (int) nodes.values().stream().filter(node -> node.up != null).count();
  }

  /** Why no node is connected; null while nothing has failed. */
  MemDbException lastError() {
    if (request.lastError != null) return request.lastError;
    return dialError != null ? dialError : seeds.lastError();
  }

  /** The node behind the link knows a newer topology. */
  void refresh(Link link) {
    request.send(link);
  }

  /** Whether this seed may lead to a node that lacks a connection, and no dialer tries it already. */
  boolean isWanted(Address seed) {
    if (nodes.values().stream().anyMatch(node -> node.address.equals(seed))) return false;
    Integer known = nodeAt.get(seed);
    return up() == 0
        || nodes.values().stream().anyMatch(node -> node.up == null && (known == null || known == node.number));
  }

  /** A seed has answered. */
  void onFound(Link link) {
    link.owner = this;
    guests.add(link);
    if (link.peer.number() != 0) nodeAt.put(link.address, link.peer.number());
    if (isClosed) {
      link.drain();
      return;
    }
    // The node may be known, and then it can serve at once. It may also know that others have moved.
    seat(link);
    request.send(link);
  }

  /** Every seed that answers refuses this client permanently. */
  void onHopeless(MemDbException error) {
    if (topology == null) engine.onOpened(error);
    else if (up() == 0) engine.callbacks.tell(listener -> listener.onError(error));
  }

  /**
   * Switches to a cluster that was bootstrapped again, once the last dial to every known node has failed. While one of
   * them answers, the cluster has split, and the client stays with the part that has the data.
   */
  void onSuccessor(Address address, UUID clusterId) {
    if (isClosed) return;
    if (up() > 0) {
      engine.callbacks.tell(listener -> listener.onError(Failures.takenOver(address, Failures.successor(address))));
    }
    if (!guests.isEmpty() || !nodes.values().stream().allMatch(node -> node.isRefused)) return;
    seeds.stop();
    nodes.values().forEach(Dialer::stop);
    for (Link link : List.copyOf(engine.links)) link.hangUp();
    nodes = Map.of();
    nodeAt.clear();
    engine.dispatcher.routes = null;
    engine.clusterId = clusterId;
    // The new nodes would refuse a counter that is far ahead of theirs.
    engine.session.counter = 0;
    engine.session.epoch = 0;
    List<Address> contacts = Stream.concat(Stream.of(address), engine.settings.seeds().stream()).distinct().toList();
    seeds = new SeedSearch(engine, this, contacts);
    seeds.start();
  }

  /** Called only for seed connections ({@code guests}). */
  @Override
  public void onClosed(Link link, MemDbException error) {
    guests.remove(link);
    searchIfWanted();
  }

  void onUp(Dialer node) {
    String address = node.address.toString();
    engine.callbacks.tell(listener -> listener.onNodeUp(node.number, address));
    zones.onUp(node);
    searchIfWanted();
    dialError = null;
    engine.dispatcher.unpark();
    openIfSettled();
  }

  void onDown(Dialer node, MemDbException error, boolean wasUp) {
    if (isClosed) return;
    dialError = error;
    if (wasUp) {
      String address = node.address.toString();
      engine.counts.connectionsLost++;
      engine.callbacks.tell(listener -> listener.onNodeDown(node.number, address, error));
    } else {
      refreshFromAny();
    }
    if (Failures.isLasting(error)) engine.callbacks.tell(listener -> listener.onError(error));
    if (isKeyRefused()) engine.dispatcher.failParked();
    searchIfWanted();
    openIfSettled();
  }

  /** The error of a node that has refused the client's access key, while no node is connected; otherwise null. */
  MemDbException refusalOfKey() {
    if (up() > 0) return null;
    return nodes.values().stream().map(node -> node.refusalOfKey).filter(Objects::nonNull).findAny().orElse(null);
  }

  /** Whether no further node may yet accept the access key that one has refused. */
  boolean isKeyRefused() {
    return refusalOfKey() != null && nodes.values().stream().allMatch(node -> node.isRefused);
  }

  /** Refuses a format that is too old. Ignores other clusters, whose nodes may have taken over an address. */
  private void judge(Placement placement, Link link) {
    if (placement.format() < Wire.FORMAT_OLDEST) {
      MemDbException error = new MemDbException(ErrorCode.UNSUPPORTED_VERSION, "The cluster at " + link.address
          + " has format " + placement.format() + ", and this client needs format " + Wire.FORMAT_OLDEST
          + " or higher. Upgrade all nodes, and leave cluster.format at \"auto\"; until then use the client of their"
          + " release.");
      request.lastError = error;
      link.drain();
      if (topology == null) engine.onOpened(error);
      else engine.callbacks.tell(listener -> listener.onError(error));
    } else if (engine.clusterId.equals(Handshake.NO_CLUSTER)) {
      if (check != null) return;
      check = new ContactCheck(engine, link, placement, (clusterId, links) -> {
        engine.clusterId = clusterId;
        links.forEach(this::onFound);
        if (clusterId.equals(placement.topology().clusterId())) learn(placement);
      });
      check.start();
    } else if (engine.clusterId.equals(placement.topology().clusterId())) {
      learn(placement);
    } else {
      link.drain();
    }
  }

  private void learn(Placement placement) {
    Topology earlier = this.topology;
    Topology topology = placement.topology();
    Routes known = engine.dispatcher.routes;
    if (known != null && topology.epoch() < known.topology.epoch()) {
      seatGuests();
      return;
    }
    this.topology = topology;
    engine.format = placement.format();
    if (known == null && earlier != null) {
      engine.session.era++;
      engine.session.answered = new AnsweredIds();
      engine.dispatcher.onReset();
      engine.callbacks.tell(listener -> listener.onReset(earlier.clusterId(), topology.clusterId()));
    }
    Map<Integer, Dialer> former = new HashMap<>(nodes);
    List<Dialer> freshOrMoved = new ArrayList<>();
    nodes = new LinkedHashMap<>();
    for (int place = 0; place < topology.nodes().size(); place++) {
      int number = topology.nodes().get(place).number();
      Address address = placement.addresses().get(place);
      Dialer before = former.remove(number);
      Dialer node = before != null ? before : new Dialer(engine, number, address);
      if (before == null || !node.address.equals(address)) freshOrMoved.add(node);
      node.address = address;
      node.zone = topology.nodes().get(place).zone();
      nodes.put(number, node);
    }
    engine.session.epoch = topology.epoch();
    engine.dispatcher.routes = new Routes(placement, List.copyOf(nodes.values()));
    zones.onRoutes(engine.dispatcher.routes);
    former.values().forEach(Dialer::stop);
    if (known == null || !topology.equals(known.topology)) {
      engine.callbacks.tell(listener -> listener.onTopology(topology));
    }
    if (earlier == null) settleTimer.after(SETTLE_MS);
    seatGuests();
    // Those that have waited for routes take their places before any later call does.
    if (known == null) engine.dispatcher.unpark();
    freshOrMoved.forEach(Dialer::dial);
    // Another node may have taken the address of one that is gone.
    if (known == null || topology.epoch() > known.topology.epoch()) nodeAt.values().retainAll(nodes.keySet());
    searchIfWanted();
  }

  /** Reuses seed connections for the nodes that need one, and closes the rest. */
  private void seatGuests() {
    for (Link link : List.copyOf(guests)) {
      if (!seat(link)) link.drain();
    }
  }

  private boolean seat(Link guest) {
    Dialer node = nodes.get(guest.peer.number());
    if (node == null || node.up != null || !guest.isReady()) return false;
    guests.remove(guest);
    node.adopt(guest);
    return true;
  }

  private void refreshFromAny() {
    if (engine.loop.nowMs() < refreshedAtMs + REFRESH_PAUSE_MS) return;
    Routes routes = engine.dispatcher.routes;
    Link link = routes == null ? null : routes.any();
    if (link == null) return;
    refreshedAtMs = engine.loop.nowMs();
    request.send(link);
  }

  private void searchIfWanted() {
    if (isClosed || seeds.seeds.stream().noneMatch(this::isWanted)) seeds.stop();
    else if (guests.isEmpty()) seeds.start();
  }

  /**
   * The client is open once a node is connected, each other node is connected or has failed once, and the distances of
   * their zones are known.
   */
  private void openIfSettled() {
    if (!settleTimer.isSet() || up() == 0 || zones.isMeasuring()) return;
    if (nodes.values().stream().anyMatch(node -> node.up == null && node.failures == 0)) return;
    settleTimer.stop();
    engine.onOpened(null);
  }
}
