package memdb.client;

import java.util.ArrayList;
import java.util.List;

/** Drops spaces, all at once and each by a call of its own. It succeeds when every one has a result or an error. */
final class DropSpaces extends Call<List<KeyResult<Void>>> {
  private final List<byte[]> names;
  private final long timeoutMs;
  private final List<Call<Replies>> drops = new ArrayList<>();
  private final List<KeyResult<Void>> results = new ArrayList<>();

  /** There is at least one name. */
  DropSpaces(Engine engine, List<byte[]> names, long timeoutMs) {
    super(engine);
    this.names = names;
    this.timeoutMs = timeoutMs;
  }

  @Override
  void start() {
    for (byte[] name : names) {
      byte[] key = engine.settings.prefix().stored(name);
      Call<Replies> drop =
          new SerialCall<>(engine, SerialRequest.executeInSpace(key, List.of(Words.of("memdb.drop"))), timeoutMs);
      drops.add(drop);
      drop.startInside(replies -> settle(name, errorIn(replies)), error -> settle(name, error));
    }
  }

  @Override
  void abort() {
    drops.forEach(Call::abortInside);
  }

  private static MemDbException errorIn(Replies replies) {
    try {
      return replies.error(0);
    } catch (MemDbException malformed) {
      return malformed;
    }
  }

  private void settle(byte[] name, MemDbException error) {
    results.add(new KeyResult<>(name, null, error));
    if (results.size() == names.size()) succeed(results);
  }
}
