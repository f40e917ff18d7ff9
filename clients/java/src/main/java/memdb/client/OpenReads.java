package memdb.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The unanswered frames of getMany. A node refuses the keys that do not fit into its reply, and a second request would
 * see what the client has written meanwhile. So before such a write, its key is taken out of the frame and read alone.
 */
final class OpenReads {
  /** The frames that are not in {@code byHash}. They are indexed only when a write comes. */
  private final Set<BatchOperation> unindexed = new LinkedHashSet<>();
  private final Map<Integer, Map<BatchOperation, List<Batch.Item>>> byHash = new HashMap<>();

  boolean isEmpty() {
    return unindexed.isEmpty() && byHash.isEmpty();
  }

  void add(BatchOperation frame) {
    unindexed.add(frame);
  }

  /** The frame leaves its connection. */
  void remove(BatchOperation frame) {
    if (unindexed.remove(frame)) return;
    for (Batch.Item item : frame.items()) {
      Map<BatchOperation, List<Batch.Item>> frames = byHash.get(item.hash);
      if (frames != null && frames.remove(frame) != null && frames.isEmpty()) byHash.remove(item.hash);
    }
  }

  void readBeforeWrite(int hash) {
    for (BatchOperation frame : unindexed) {
      for (Batch.Item item : frame.items()) {
        byHash.computeIfAbsent(item.hash, absent -> new LinkedHashMap<>())
            .computeIfAbsent(frame, absent -> new ArrayList<>()).add(item);
      }
    }
    unindexed.clear();
    Map<BatchOperation, List<Batch.Item>> frames = byHash.remove(hash);
    if (frames != null) frames.forEach((frame, items) -> items.forEach(frame::readAlone));
  }
}
