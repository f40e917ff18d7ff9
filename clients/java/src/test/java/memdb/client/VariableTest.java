package memdb.client;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

/**
 * Random calls that are not awaited, while nodes refuse requests and connections break. Each read must return what a
 * variable would hold. Each write stores the number of its call.
 */
class VariableTest extends WithFakeNodes {
  private static final int CALLS = 600;
  private static final byte[] STAMP = new BodyWriter(Wire.STAMP_BYTES).u64(1).u32(1).finish();

  private record Made(String key, boolean isWrite, CompletableFuture<String> result) {}

  private final Random random = new Random(Long.getLong("seed", 1));
  private final Map<String, String> values = new HashMap<>(Map.of("a", "-1", "b", "-1", "c", "-1"));
  /** Each applied serial write, as its key and the sequence of its id. */
  private final Set<Map.Entry<String, Long>> applied = new HashSet<>();
  private final Set<Socket> broken = new HashSet<>();
  private final List<Made> made = new ArrayList<>();

  @Test
  void eachReadReturnsTheLastWriteBeforeIt() {
    cluster = new FakeCluster(1, 3);
    cluster.hasOneOrder = true;
    cluster.partitions = 2;
    // Only a node that refuses or breaks is left, since the fake nodes would not drop the late copy of a write.
    ClientBuilder builder = MemDb.builder(FakeCluster.url(cluster.nodes)).silentAfter(Duration.ofMinutes(1));
    Checks.result(open(builder.maxInFlight(6).timeout(Duration.ofHours(1))));
    Checks.until("all calls end", () -> {
      for (int count = random.nextInt(3); count > 0 && made.size() < CALLS; count--) call();
      FakeNode.Asked asked = cluster.requests.poll();
      if (asked == null) pass(1);
      else if (!broken.contains(asked.socket())) serve(asked);
      return made.size() == CALLS && db.statistics().inProgress() == 0;
    });
    int failed = 0;
    Map<String, Set<String>> possible = new HashMap<>();
    for (int number = 0; number < CALLS; number++) {
      Made call = made.get(number);
      Set<String> held = possible.computeIfAbsent(call.key(), key -> new HashSet<>(Set.of("-1")));
      try {
        String result = call.result().join();
        if (call.isWrite()) possible.put(call.key(), new HashSet<>(Set.of("" + number)));
        else assertTrue(held.contains(result), "call " + number + " has read " + result + " instead of " + held);
      } catch (CompletionException failure) {
        failed++;
        if (((MemDbException) failure.getCause()).outcome() == Outcome.UNKNOWN) held.add("" + number);
      }
    }
    assertTrue(failed < CALLS / 20 && broken.size() > 3, failed + " calls failed, " + broken.size() + " breaks");
  }

  private void call() {
    String key = "" + "aabc".charAt(random.nextInt(4));
    String value = "" + made.size();
    int kind = random.nextInt(9);
    CompletableFuture<String> result = switch (kind) {
      case 0, 1, 2 -> async.set(key, value).thenApply(done -> value);
      case 3, 4 -> async.set(key, value, Consistency.SERIAL).thenApply(done -> value);
      case 5 -> async.setMany(Map.of(key, value)).thenApply(results -> "" + results.get(0).value());
      case 6 -> async.getMany(List.of(key)).thenApply(results -> results.get(0).value().orElseThrow());
      default -> async.get(key).thenApply(found -> found.orElseThrow());
    };
    made.add(new Made(key, kind <= 5, result));
  }

  private void serve(FakeNode.Asked asked) {
    int dice = random.nextInt(100);
    if (dice < 10) {
      asked.refuse(dice < 5 ? ErrorCode.OVERLOADED : ErrorCode.STORAGE_FULL, Outcome.NOT_APPLIED);
    } else if (dice < 14) {
      if (dice < 12) apply(asked);
      broken.add(asked.socket());
      asked.drop();
    } else {
      byte[] answer = apply(asked);
      if (answer == null) asked.refuse(ErrorCode.ABORTED, Outcome.NOT_APPLIED);
      else asked.reply(0, answer);
    }
  }

  /** Returns the body of the reply; null if the terms of a serial write forbid it. */
  private byte[] apply(FakeNode.Asked asked) {
    BodyReader body = new BodyReader(asked.body(), 0, asked.body().length);
    boolean isSerial = body.u8() == Consistency.SERIAL.level;
    int options = body.u8();
    boolean isBatch = asked.opcode() == Wire.GET_MANY || asked.opcode() == Wire.SET_MANY;
    body.skip(asked.opcode() == Wire.SET_MANY ? 10 : isBatch ? 4 : 2);
    String key = body.text(1);
    if (isSerial) {
      long sequence = body.u53();
      body.skip((options & Wire.OPTION_ANSWERED) == 0 ? 8 : 8 + Wire.ANSWERED_BYTES);
      if (applied.contains(Map.entry(key, sequence))) return STAMP;
      for (long later = sequence + 1; later <= asked.terms().followedUpTo(); later++) {
        if (applied.contains(Map.entry(key, later))) return null;
      }
      applied.add(Map.entry(key, sequence));
    }
    boolean isWrite = body.remaining() != 0;
    if (isWrite) values.put(key, body.text(body.remaining()));
    byte[] value = Arguments.bytes(isWrite ? "" : values.get(key));
    if (!isBatch) return new BodyWriter(STAMP.length + value.length).bytes(STAMP).bytes(value).finish();
    BodyWriter reply = new BodyWriter(8 + STAMP.length + (isWrite ? 0 : 4 + value.length)).u32(1).u32(0).bytes(STAMP);
    return (isWrite ? reply : reply.u32(value.length).bytes(value)).finish();
  }
}
