package memdb.client;

import java.util.List;
import java.util.Optional;

/**
 * What the replicas of a key answered to {@link MemDb#quorumGet}.
 *
 * @param newest the newest version among the answers
 * @param agreed whether every replica that answered held that version; those that did not are repaired
 * @param responses one for each replica that answered or failed
 */
public record QuorumResult(Version newest, boolean agreed, List<Response> responses) {
  /** {@return the value of the newest version as text, or null where the key has none} */
  public String mostUpToDate() {
    return Arguments.text(newest.content);
  }

  /**
   * What one replica answered: a version or an error.
   *
   * @param node the number of the replica
   * @param version what the replica holds
   * @param error why the replica gave no version
   */
  public record Response(int node, Optional<Version> version, Optional<MemDbException> error) {}
}
