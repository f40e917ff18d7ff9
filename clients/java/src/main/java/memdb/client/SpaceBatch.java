package memdb.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * Runs a getMany, setMany or deleteMany in a space, one request after the other. A request that is refused for its size
 * is sent again in halves. After any other error the remaining keys are not sent. The reads show one moment.
 */
record SpaceBatch<V>(Root root, Batch.Verb verb, Expiry expiry, long timeoutMs, Function<byte[], V> convert) {
  private static final int KEYS_PER_REQUEST = 1000;
  /** A getMany that has lost its moment begins again, up to so many times in all. */
  private static final int MOMENTS_MAX = 5;

  List<KeyResult<V>> run(List<Batch.Item> items) {
    Iterator<KeyResult<V>> sent = send(items.stream().filter(item -> item.problem(false) == null).toList()).iterator();
    return items.stream().map(item -> item.problem(false) == null ? sent.next() : failed(item, item.problem(false))).toList();
  }

  private List<KeyResult<V>> send(List<Batch.Item> items) {
    List<KeyResult<V>> results = new ArrayList<>();
    Moment moment = new Moment(root, true);
    for (int most = KEYS_PER_REQUEST, moments = 1; results.size() < items.size(); ) {
      List<Batch.Item> part = items.subList(results.size(), Math.min(items.size(), results.size() + most));
      try {
        results.addAll(verb == Batch.Verb.GET ? read(part, part.size() < items.size() ? moment : null) : write(part));
        most = Math.min(2 * most, KEYS_PER_REQUEST);
      } catch (MemDbException error) {
        boolean isLost = error.code() == ErrorCode.SNAPSHOT_LOST;
        boolean isTooLarge = error.outcome() == Outcome.NOT_APPLIED
            && (error.code() == ErrorCode.BATCH_TOO_LARGE || error.code() == ErrorCode.FRAME_TOO_LARGE);
        if (isLost) results.clear();
        else if (isTooLarge && part.size() > 1) most = (part.size() + 1) / 2;
        else part.forEach(item -> results.add(failed(item, error)));
        if (isTooLarge || (isLost && moments++ < MOMENTS_MAX)) continue;
        MemDbException unsent = error.outcome() == Outcome.UNKNOWN ? Failures.notApplied(error) : error;
        while (results.size() < items.size()) results.add(failed(items.get(results.size()), unsent));
      }
    }
    moment.release();
    return Collections.unmodifiableList(results);
  }

  private List<KeyResult<V>> read(List<Batch.Item> part, Moment moment) {
    List<List<byte[]>> commands = part.stream().map(item -> Words.of("get", item.key)).toList();
    Replies replies = moment == null ? root.query(commands, timeoutMs) : moment.read(commands, Moment.KEEP_SPACE, timeoutMs);
    MemDbException last = replies.error(replies.size() - 1);
    if (part.size() > 1 && last != null && last.code() == ErrorCode.BATCH_TOO_LARGE) throw last;
    return resultsOf(part, replies);
  }

  /** One reply is shorter than many, and is stored for retries. A commit that fails has no effect. */
  private List<KeyResult<V>> write(List<Batch.Item> part) {
    List<List<byte[]>> commands = part.stream()
        .map(item -> verb == Batch.Verb.SET ? SpaceCalls.setCommand(item.key, item.value, expiry) : Words.of("del", item.key))
        .toList();
    Replies joined = root.execute(List.of(Words.of("memdb.commit", Words.counted(commands))), timeoutMs);
    if (joined.errorText(0) != null) return resultsOf(part, root.execute(commands, timeoutMs));
    return part.stream().map(item -> new KeyResult<V>(item.key, null, null)).toList();
  }

  private List<KeyResult<V>> resultsOf(List<Batch.Item> part, Replies replies) {
    return IntStream.range(0, part.size()).mapToObj(at -> {
      MemDbException error = replies.error(at);
      boolean hasValue = error == null && verb == Batch.Verb.GET;
      V value = hasValue ? replies.read(at, reply -> reply.optional(Resp::bytes)).map(convert).orElse(null) : null;
      return new KeyResult<>(part.get(at).key, value, error);
    }).toList();
  }

  private KeyResult<V> failed(Batch.Item item, MemDbException error) {
    return new KeyResult<>(item.key, null, error);
  }
}
