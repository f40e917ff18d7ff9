package memdb.client;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;

/**
 * Checks that the first seed that answered belongs to the right cluster. A node of another cluster may have taken over
 * the address of a node that is gone, and may even accept the same key. So the seeds that its topology does not list
 * are asked, too. The right cluster is the one that most seeds belong to.
 */
final class ContactCheck implements Link.Owner {
  /** Seeds that take longer to answer do not count. */
  private static final int ANSWER_MS = 300;

  private final Engine engine;
  private final Link first;
  private final Placement placement;
  /** Receives the right cluster's id, and the connections to that cluster that the check has made. */
  private final BiConsumer<UUID, List<Link>> onVerdict;
  private final Map<UUID, List<Address>> votes = new LinkedHashMap<>();
  private final Set<Link> dialing = new LinkedHashSet<>();
  private final Set<Link> answered = new LinkedHashSet<>();
  private final Loop.Timer timer;

  ContactCheck(Engine engine, Link first, Placement placement, BiConsumer<UUID, List<Link>> onVerdict) {
    this.engine = engine;
    this.first = first;
    this.placement = placement;
    this.onVerdict = onVerdict;
    timer = engine.loop.timer(this::decide);
  }

  void start() {
    List<Address> listed = new ArrayList<>();
    votes.put(placement.topology().clusterId(), listed);
    for (Address seed : engine.settings.seeds()) {
      if (seed.equals(first.address) || placement.addresses().contains(seed)) listed.add(seed);
      else dialing.add(new Link(engine, seed, this));
    }
    if (dialing.isEmpty()) decide();
    else timer.after(ANSWER_MS);
  }

  /** Ends the check without a verdict. */
  void stop() {
    timer.stop();
    List.copyOf(dialing).forEach(Link::drain);
    List.copyOf(answered).forEach(Link::drain);
  }

  @Override
  public void onReady(Link link) {
    answered.add(link);
    forget(link);
  }

  @Override
  public void onDraining(Link link) {
    answered.remove(link);
  }

  @Override
  public void onClosed(Link link, MemDbException error) {
    forget(link);
  }

  private void forget(Link link) {
    if (dialing.remove(link) && dialing.isEmpty() && timer.isSet()) decide();
  }

  private void decide() {
    List<Link> links = List.copyOf(answered);
    answered.clear();
    stop();
    for (Link link : links) {
      UUID clusterId = link.peer.clusterId();
      if (!clusterId.equals(Handshake.NO_CLUSTER)) {
        votes.computeIfAbsent(clusterId, id -> new ArrayList<>()).add(link.address);
      }
    }
    int most = votes.values().stream().mapToInt(List::size).max().orElseThrow();
    List<UUID> leading = votes.keySet().stream().filter(id -> votes.get(id).size() == most).toList();
    UUID right = leading.size() == 1 ? leading.get(0) : null;
    List<Link> kept = new ArrayList<>();
    for (Link link : links) {
      if (link.peer.clusterId().equals(right)) kept.add(link);
      else link.drain();
    }
    if (!placement.topology().clusterId().equals(right)) first.drain();
    if (right == null) engine.onOpened(mixed());
    else onVerdict.accept(right, kept);
  }

  private MemDbException mixed() {
    String who = votes.entrySet().stream()
        .map(cluster -> Address.listed(cluster.getValue()) + " to " + cluster.getKey())
        .collect(Collectors.joining("; "));
    return new MemDbException(ErrorCode.WRONG_CLUSTER,
        "The addresses belong to different clusters: " + who + ". Leave out those that are not of yours.");
  }
}
