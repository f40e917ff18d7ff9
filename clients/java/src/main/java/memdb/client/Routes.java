package memdb.client;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

/** Finds the connection for a request, by one topology. Each method returns null while no node is connected. */
final class Routes {
  final Topology topology;
  final int replicas;
  final List<Dialer> nodes;
  private final int hashSeed;
  private final int[] owners;
  /** The preference lists with the replicas of nearer zones first. */
  private final int[] nearestFirst;
  /** For each partition, how many of its replicas are as near as the nearest. */
  private final int[] readers;
  /** Whether partitions with the same replicas share a list. Otherwise their first replicas share the reads. */
  private final boolean hasOneOrder;
  private int turn;

  /** {@code nodes} are in the order of the topology. */
  Routes(Placement placement, List<Dialer> nodes) {
    this.nodes = nodes;
    topology = placement.topology();
    replicas = topology.replicas();
    hashSeed = placement.hashSeed();
    owners = placement.owners();
    nearestFirst = owners.clone();
    readers = new int[topology.partitions()];
    Arrays.fill(readers, replicas);
    List<List<Integer>> lists = IntStream.range(0, readers.length)
        .mapToObj(at -> Arrays.stream(owners, at * replicas, (at + 1) * replicas).boxed().toList()).distinct().toList();
    hasOneOrder = lists.size() < readers.length
        && lists.stream().map(Set::copyOf).distinct().count() == lists.size();
  }

  /** From now on, tries the replicas of a key in the order of their zones' ranks, the lowest first. */
  void preferZones(Map<String, Integer> ranks) {
    Comparator<Integer> byRank = Comparator.comparing(place -> ranks.get(nodes.get(place).zone));
    for (int first = 0; first < owners.length; first += replicas) {
      List<Integer> sorted = Arrays.stream(owners, first, first + replicas).boxed().sorted(byRank).toList();
      for (int at = 0; at < replicas; at++) nearestFirst[first + at] = sorted.get(at);
      readers[first / replicas] = (int) sorted.stream().filter(one -> byRank.compare(one, sorted.get(0)) == 0).count();
    }
  }

  int hashOf(byte[] name, boolean isCounter) {
    return KeyHash.of(name, isCounter ? hashSeed ^ KeyHash.COUNTER_SEED : hashSeed);
  }

  Link find(Request.Target target, int attempts) {
    if (target.name() == null) {
      return owner(Integer.remainderUnsigned(target.partition(), topology.partitions()), attempts);
    }
    return pick(hashOf(target.name(), target.isCounter()), target.skip() + attempts);
  }

  /** Null while that node is not connected. */
  Link ofNode(int number) {
    return nodes.stream().filter(node -> node.number == number && node.up != null).map(node -> node.up).findAny().orElse(null);
  }

  Link pick(int hash, int skip) {
    return owner(KeyHash.partition(hash, topology.partitions()), skip);
  }

  /** The one among the nearest replicas whose turn it is in this run; null if that has no connection that works. */
  Link pickReader(int hash, long run) {
    if (!hasOneOrder) return null;
    int partition = KeyHash.partition(hash, topology.partitions());
    Link link = nodes.get(nearestFirst[partition * replicas + (int) (run % readers[partition])]).up;
    return link == null || link.isUnavailable ? null : link;
  }

  /** How many different nodes the attempts of one request can go to now. */
  int ownersAtHand() {
    return (int) Math.min(replicas, nodes.stream().filter(node -> node.up != null).count());
  }

  /** A different node each time, and a silent one only if there is no other. */
  Link any() {
    Link avoided = null;
    for (int tried = 0; tried < nodes.size(); tried++) {
      turn = (turn + 1) % nodes.size();
      Link link = nodes.get(turn).up;
      if (link != null && !link.isAvoided()) return link;
      if (link != null && (avoided == null || avoided.isSilent)) avoided = link;
    }
    return avoided;
  }

  /**
   * The first responsive replica, nearest first, after skipping {@code skip} of them. It falls back to a silent
   * replica, and then to any node, which forwards the request.
   */
  private Link owner(int partition, int skip) {
    Link avoided = null;
    for (int at = 0; at < replicas; at++) {
      Link link = nodes.get(nearestFirst[partition * replicas + (at + skip) % replicas]).up;
      if (link != null && !link.isAvoided()) return link;
      if (avoided == null || (link != null && avoided.isSilent && !link.isSilent)) avoided = link;
    }
    return avoided != null ? avoided : any();
  }
}
