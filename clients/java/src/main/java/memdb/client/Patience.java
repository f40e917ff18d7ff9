package memdb.client;

import java.util.HashMap;
import java.util.Map;

/**
 * How long a node that accepted a connection may take for its handshake. When a node comes back, all its clients dial
 * it at once. A client that gives up has to start again behind all others, so its next try may take twice as long.
 */
final class Patience {
  private static final int FIRST_MS = 3000;
  private static final int MOST_MS = 30_000;

  private final Map<Address, Integer> grown = new HashMap<>();

  int with(Address address) {
    return grown.getOrDefault(address, FIRST_MS);
  }

  void grow(Address address) {
    grown.put(address, Math.min(MOST_MS, 2 * with(address)));
  }

  void reset(Address address) {
    grown.remove(address);
  }
}
