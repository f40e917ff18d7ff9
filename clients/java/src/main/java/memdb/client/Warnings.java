package memdb.client;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Tells a program of options that cannot be honoured, but are not refused. Each is logged once in a process. */
final class Warnings {
  private static final System.Logger LOGGER = System.getLogger("memdb.client");
  private static final Set<String> GIVEN = ConcurrentHashMap.newKeySet();

  private Warnings() {}

  /** For a call that a majority decides. */
  static void unlessMajority(Consistency asked) {
    if (asked != Consistency.ALL) return;
    once("Consistency ALL has no effect on a call that a majority decides. It holds for get, set, delete, contains,"
        + " their batches and counters, but not for cas, change, tryAdd, collections, locks, ranges or listings."
        + " quorumGet takes Option.allReplies().");
  }

  /** A program that asks for three replies must also run against a single node. */
  static void unlessEnough(int replies, Topology topology) {
    if (replies == Wire.ALL_REPLIES || topology == null || replies <= topology.replicas()) return;
    int replicas = topology.replicas();
    once("quorumGet cannot get " + replies + " replies from " + replicas + " replicas. It waits for all of them.");
  }

  private static void once(String message) {
    if (GIVEN.add(message)) LOGGER.log(System.Logger.Level.WARNING, message);
  }
}
