package memdb.client;

import java.util.UUID;

/**
 * Receives the events of a client's connections; {@link ClientBuilder#listener} takes one. Its methods are called one
 * at a time, in the order of the events, and never on a thread that reads a connection. Their exceptions go to the
 * uncaught-exception handler.
 */
public interface ClusterListener {
  /** A connection to this node takes requests now. */
  default void onNodeUp(int node, String address) {}

  /** The connection to this node has ended. The client dials again by itself. */
  default void onNodeDown(int node, String address, MemDbException reason) {}

  /** The client routes by this topology from now on. */
  default void onTopology(Topology topology) {}

  /**
   * The cluster has no disks and has restarted whole. The client now uses the new, empty cluster, whose stamps begin
   * anew. Calls may return results from it before this method has run. To tell, look at the cluster id of
   * {@link MemDb#topology}, which has changed by then.
   */
  default void onReset(UUID formerClusterId, UUID clusterId) {}

  /** A problem that retrying cannot solve, such as an access key that is no longer accepted. */
  default void onError(MemDbException error) {}
}
