package memdb.client;

import java.util.List;
import java.util.UUID;

/**
 * The cluster as the client last learned it.
 *
 * @param epoch grows with each reconfiguration of the cluster
 * @param clusterId the id of the cluster, which changes only with a reset
 * @param partitions the number of partitions into which the keys are divided
 * @param replicas how many nodes own each partition
 * @param nodes all nodes, also those that join or leave
 */
public record Topology(long epoch, UUID clusterId, int partitions, int replicas, List<Member> nodes) {
  /**
   * One node.
   *
   * @param number names the node in stamps and errors
   * @param id the identity of its data directory
   * @param address where clients dial it, as host:port
   * @param zone its zone, which may be empty
   * @param host its machine, which is the smallest failure domain
   */
  public record Member(int number, UUID id, String address, String zone, String host) {}
}
