package memdb.client;

import static memdb.client.Checks.failure;
import static memdb.client.Checks.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** What cannot be is refused before anything is sent, in words that say what to change. */
class ArgumentsTest extends WithFakeNodes {
  @BeforeEach
  void start() {
    connect(1);
  }

  @Test
  void keysAndValues() {
    refusal(ErrorCode.KEY_EMPTY, () -> db.get(""));
    refusal(ErrorCode.KEY_EMPTY, () -> db.counter(""));
    refusal(ErrorCode.KEY_TOO_LARGE, () -> db.set("k".repeat(16_385), "v"));
    refusal(ErrorCode.KEY_TOO_LARGE, () -> db.get("k".repeat(65_536)));
    refusal(ErrorCode.VALUE_TOO_LARGE, () -> db.set("k", new byte[Wire.VALUE_BYTES_MAX + 1]));
    bad("The value is null", () -> db.set("k", (String) null));
    bad("The key is null", () -> db.getMany(Arrays.asList("k", null)));
    bad("The prefix is null", () -> db.keys(null));
    failure(ErrorCode.KEY_EMPTY, Outcome.NOT_APPLIED, async.delete(""));
    assertNothingMoreIsSent();
  }

  @Test
  void twoNamesNeverBecomeOne() {
    String cut = "a\ud83d";
    for (Executable call : List.<Executable>of(() -> db.get(cut), () -> db.counter(cut), () -> db.setOf("s").add(cut),
        () -> db.hash("h").set(cut, "v"), () -> db.setMany(Map.of(cut, "v")), () -> db.lock(cut), () -> db.keys(cut))) {
      bad("half of a surrogate pair", call);
    }
    failure(ErrorCode.BAD_REQUEST, Outcome.NOT_APPLIED, async.set(cut, "v"));
    async.set("\ud83d\ude00", cut);
    FakeNode.Asked write = asked(1);
    assertEquals("\ud83d\ude00=a?", write.entry());
    write.confirm();
    assertNothingMoreIsSent();
  }

  @Test
  void options() {
    bad("get does not take the option ttl; it takes consistency, timeout",
        () -> db.get("k", Option.ttl(Duration.ofDays(1))));
    bad("cas does not take the option consistency", () -> db.cas("k", "a", "b", Consistency.ONE));
    bad("addPlain takes the consistency ONE", () -> db.counter("c").add(1, Consistency.ONE));
    bad("addPlain is never serial", () -> db.counter("c").addPlain(1, Consistency.SERIAL));
    bad("ttl must be from 1 ms to 3650 days", () -> Option.ttl(Duration.ZERO));
    bad("expiresAt must be a time from 1970", () -> Option.expiresAt(Instant.EPOCH));
    bad("expiresAt must be a time from 1970", () -> Option.expiresAt(Instant.MAX));
    bad("give one of them", () -> db.set("k", "v", Option.ttl(Duration.ofDays(1)), Option.expiresAt(Instant.now())));
    bad("timeout must be from 1 ms to 24 days", () -> Option.timeout(Duration.ofSeconds(Long.MAX_VALUE)));
    bad("replies must be from 1 to 7", () -> Option.replies(8));
    bad("from is the token of an event", () -> db.watch("", Option.from("no token")));
    bad("operationId must be", () -> db.resolve("nonsense"));
    assertNothingMoreIsSent();
  }

  @Test
  void changes() {
    bad("one condition", () -> Change.delete().ifPresent().ifValue("v"));
    bad("follows expireAfter", () -> Change.set("v").unlessExpiring());
    bad("above max", () -> Change.add(1, 5, 4));
    bad("no deadline", () -> Change.keep().expireAt(Instant.MAX));
    bad("no stamp", () -> Change.keep().ifStamp(new Stamp(1, -1)));
  }

  private static void bad(String advice, Executable call) {
    Checks.says(advice, refusal(ErrorCode.BAD_REQUEST, call));
  }
}
