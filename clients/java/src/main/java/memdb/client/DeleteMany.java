package memdb.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;

/** Deletes keys, all at once and each by a call of its own. It ends when every key has a result or an error. */
final class DeleteMany extends Call<List<KeyResult<Void>>> {
  private final List<byte[]> keys;
  /** Null for a key that is refused. */
  private final List<Call<Void>> deletes = new ArrayList<>();
  private final List<KeyResult<Void>> results = new ArrayList<>();
  private int missing;
  private boolean failsWithKeys = true;

  DeleteMany(Engine engine, List<byte[]> keys, Function<byte[], Call<Void>> delete) {
    super(engine);
    this.keys = keys;
    for (byte[] key : keys) {
      try {
        deletes.add(delete.apply(key));
        results.add(null);
        missing++;
      } catch (MemDbException refusal) {
        deletes.add(null);
        results.add(new KeyResult<>(key, null, refusal));
      }
    }
  }

  /** Makes the call succeed with its results, whatever they are. */
  DeleteMany withoutFailing() {
    failsWithKeys = false;
    return this;
  }

  @Override
  void start() {
    if (missing == 0) finish(Collections.unmodifiableList(results));
    for (int index = 0; index < deletes.size(); index++) {
      int at = index;
      if (deletes.get(at) != null) deletes.get(at).startInside(done -> settle(at, null), error -> settle(at, error));
    }
  }

  @Override
  void abort() {
    for (Call<Void> delete : deletes) if (delete != null) delete.abortInside();
  }

  @Override
  void refuse(MemDbException reason) {
    finish(keys.stream().map(key -> new KeyResult<Void>(key, null, reason)).toList());
  }

  private void finish(List<KeyResult<Void>> all) {
    if (failsWithKeys) KeyResult.deliver(all, true, this);
    else succeed(all);
  }

  private void settle(int index, MemDbException error) {
    results.set(index, new KeyResult<>(keys.get(index), null, error));
    if (--missing == 0) finish(Collections.unmodifiableList(results));
  }
}
