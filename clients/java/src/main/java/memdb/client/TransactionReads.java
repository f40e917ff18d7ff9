package memdb.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The reads of one run of a transaction. Its methods throw MemDbException, also for a conflict.
 *
 * <p>Invariant: <b>all reads hold in the step of the last guarded one, or in the pinned state</b>. So the function sees one
 * state, and a run without writes needs no commit.
 */
final class TransactionReads {
  /** A run that has read up to this many keys checks them with each further read, and so finds a conflict early. */
  private static final int ALWAYS_GUARDED_KEYS_MAX = 16;

  /** Whether something that this run has read was found changed. The run then counts for nothing. */
  volatile boolean hasConflict;
  private final TransactionCall call;
  private final Map<String, Optional<byte[]>> values = new HashMap<>();
  private final Set<String> readKeys = new HashSet<>();
  /** The keys and the parts that were read, each followed by its version or its summary. */
  private final List<byte[]> versions = new ArrayList<>();
  /** The version of the space at the last guarded read; -1 if that is not known. */
  private long snapshot = -1;
  private boolean wantsPin;
  private Pin pin;

  /** With {@code wantsPin}, the first request pins the state, and no writer can make the later ones conflict. */
  TransactionReads(TransactionCall call, boolean wantsPin) {
    this.call = call;
    this.wantsPin = wantsPin;
  }

  /** The commands that let the ones behind them run only if nothing has changed that was read. */
  List<List<byte[]>> guard() {
    return new ArrayList<>(versions.isEmpty() ? List.of() : List.of(Words.of("memdb.unchanged", versions)));
  }

  boolean hasRead(String key) {
    return readKeys.contains(key);
  }

  /** Reads, in one request, those of the keys that the run has not read yet. */
  void fetch(List<byte[]> keys) {
    List<byte[]> missing = keys.stream().filter(key -> !values.containsKey(Words.id(key))).toList();
    if (missing.isEmpty()) return;
    Replies replies = onKeys(missing, missing.stream().map(key -> Words.of("get", key)).toList());
    for (int at = 0; at < missing.size(); at++) {
      values.put(Words.id(missing.get(at)), replies.read(at, reply -> reply.optional(Resp::bytes)));
    }
  }

  /** Of a key that was fetched. */
  Optional<byte[]> valueOf(String key) {
    return values.get(key);
  }

  /** Runs a command on each key. */
  Replies onKeys(List<byte[]> keys, List<List<byte[]>> commands) {
    Replies replies = query(keys, commands, snapshot < 0 || versions.size() <= 2 * keys.size());
    List<Long> found = replies.read(0, reply -> reply.list(Resp::integer));
    for (int at = 0; at < keys.size(); at++) {
      if (readKeys.add(Words.id(keys.get(at)))) versions.addAll(Words.of(keys.get(at), found.get(at)));
    }
    return replies.withoutFirst();
  }

  /** Runs a command that reads a page. One that has failed has no guard, and shows nothing. */
  Replies page(List<byte[]> command) {
    Replies replies = query(List.of(), List.of(command, Words.of("memdb.guard")), true);
    MemDbException error = replies.error(0);
    // A pinned state does not get the index that is built now.
    if (error != null && error.code() == ErrorCode.INDEX_BUILDING) end();
    List<Object> guard = replies.read(0, page -> replies.read(1, Resp::scalars));
    versions.addAll(Words.of(guard));
    return replies;
  }

  /** Any further reads go to the present state, with their guard. */
  void end() {
    wantsPin = false;
    if (pin != null) pin.release();
    pin = null;
  }

  /** Without a guard, it only asks whether its keys are as they were in the snapshot. */
  private Replies query(List<byte[]> keys, List<List<byte[]>> reads, boolean isGuarded) {
    if (hasConflict) throw conflict();
    List<List<byte[]>> commands = isGuarded && pin == null ? guard() : new ArrayList<>();
    if (!keys.isEmpty()) commands.add(Words.of("memdb.versions", keys));
    commands.addAll(reads);
    if (pin != null) {
      try {
        return pin.query(commands, Pin.briefly(call.leftMs()));
      } catch (MemDbException error) {
        if (!Pin.mayPass(error)) throw error;
        end();
        return query(keys, reads, true);
      }
    }
    boolean asksVersion = versions.size() > 2 * ALWAYS_GUARDED_KEYS_MAX && !keys.isEmpty();
    // After a guard only the version of the space matters.
    if (asksVersion) commands.add(Words.of("memdb.since", Math.max(0, snapshot), isGuarded ? keys.get(0) : keys));
    else if (wantsPin) commands.add(Moment.KEEP_SPACE);
    Replies replies = call.root.query(commands, call.leftMs());
    hasConflict = replies.size() == 0;
    if (hasConflict) throw conflict();
    int last = replies.size() - 1;
    List<Object> state = (asksVersion || wantsPin) && replies.errorText(last) == null
        ? replies.read(last, Resp::scalars) : List.of();
    if (wantsPin) pin = Pin.in(call.root, state);
    wantsPin = false;
    boolean hasVersion = asksVersion && state.size() == 2;
    if (isGuarded) snapshot = hasVersion && state.get(0) instanceof Long version ? version : -1;
    return isGuarded || (hasVersion && state.get(1).equals(1L)) ? replies : query(keys, reads, true);
  }

  private static MemDbException conflict() {
    String message = "Another write has changed what this transaction had read. Its function will run again.";
    return new MemDbException(ErrorCode.ABORTED, message);
  }
}
