package memdb.client;

/**
 * Is told what happens to the connections of a client; {@link ClientBuilder#listener} takes one. Its methods are called
 * one after the other, in the order of the events, and never on a thread that reads a connection. What they throw goes
 * to the handler of uncaught exceptions.
 */
public interface ClusterListener {
  /** A connection to this node takes requests now. */
  default void onNodeUp(int node, String address) {}

  /** The connection to this node has ended. The client dials again by itself. */
  default void onNodeDown(int node, String address, MemDbException reason) {}

  /** The client routes by this topology from now on. */
  default void onTopology(Topology topology) {}

  /** A person has to solve this problem, such as a key that is not accepted any more. */
  default void onError(MemDbException error) {}
}
