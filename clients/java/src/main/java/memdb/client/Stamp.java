package memdb.client;

/**
 * Names a version of a key. The higher stamp is the newer one, and the stamps of a serial key serve as fencing tokens.
 *
 * @param counter the logical time of the write; 0 where nothing was ever written
 * @param node the number of the node that made the version
 */
public record Stamp(long counter, int node) implements Comparable<Stamp> {
  /** Orders by the counter, then by the node. */
  @Override
  public int compareTo(Stamp other) {
    return counter != other.counter ? Long.compare(counter, other.counter) : Integer.compare(node, other.node);
  }
}
