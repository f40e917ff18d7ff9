package memdb.client;

import static memdb.client.Checks.failure;
import static memdb.client.Checks.refusal;
import static memdb.client.Checks.result;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** What the client does with the replies to commands. {@link ClusterTest} runs the commands on real nodes. */
class CollectionCallsTest extends WithFakeNodes {
  private static void answer(FakeNode.Asked asked, boolean isApplied, String resp) {
    byte[] reply = Arguments.bytes(resp);
    asked.reply(0, new BodyWriter(24 + reply.length)
        .u64(1).u32(1).u32(isApplied ? 1 : 0).u32(1).u32(reply.length).bytes(reply).finish());
  }

  @Test
  void aPopWhoseReplyIsLostIsRepeatedUnderItsId() {
    connect(3);
    CompletableFuture<Optional<String>> popped = async.list("jobs").popFirst();
    FakeNode.Asked first = asked(1);
    first.drop();
    FakeNode.Asked retry = asked(2);
    byte[] repeated = first.body().clone();
    repeated[1] |= Wire.OPTION_REPEATED;
    assertArrayEquals(repeated, retry.body());
    answer(retry, true, "$3\r\njob\r\n");
    assertEquals(Optional.of("job"), result(popped));
  }

  @Test
  void aLateFirstAttemptThatWroteNothingYieldsToItsHedge() {
    connect(2);
    for (String late : List.of("$-1\r\n", "-WRONGTYPE no list\r\n")) {
      CompletableFuture<Optional<String>> popped = async.list("jobs").popFirst(Option.timeout(Duration.ofMillis(500)));
      FakeNode.Asked first = asked(1);
      pass(200);
      FakeNode.Asked hedge = asked(2);
      long answered = db.statistics().succeeded();
      answer(first, false, late);
      untilStatistics("the first attempt's reply is read", now -> now.succeeded() > answered);
      answer(hedge, true, "$3\r\njob\r\n");
      assertEquals(Optional.of("job"), result(popped));
    }
  }

  @Test
  void anErrorReplyToARetryIsNotApplied() {
    connect(2);
    CompletableFuture<Long> pushed = async.list("jobs").pushLast("job");
    asked(1).drop();
    answer(asked(2), false, "-WRONGTYPE no list\r\n");
    failure(ErrorCode.WRONG_TYPE, Outcome.NOT_APPLIED, pushed);
  }

  @Test
  void aReplyOfTheWrongShapeEndsItsConnection() {
    connect(2);
    CompletableFuture<Long> size = async.list("jobs").size();
    answer(asked(1), false, "+OK\r\n");
    answer(asked(2), false, ":7\r\n");
    assertEquals(7, result(size));
  }

  @Test
  void theScanOfAListAsksForShorterRangesWhenAReplyWouldBeTooLong() {
    connect(1);
    CompletableFuture<Optional<String>> next = db.list("jobs").scan().nextAsync();
    answer(asked(1), false, "-ERR the reply would exceed 32 MiB\r\n");
    FakeNode.Asked shorter = asked(1);
    assertTrue(Arguments.text(shorter.body()).endsWith("\u000063"));
    answer(shorter, false, "*1\r\n$1\r\na\r\n");
    assertEquals(Optional.of("a"), result(next));
  }

  @Test
  void invalidArgumentsAndEmptyWritesSendNothing() {
    connect(1);
    refusal(ErrorCode.KEY_EMPTY, () -> db.hash(""));
    refusal(ErrorCode.BAD_REQUEST, () -> db.hash("h").set("f", null));
    refusal(ErrorCode.BAD_REQUEST, () -> db.hash("h").set("f", "v", Option.ttl(Duration.ofDays(1))));
    refusal(ErrorCode.BAD_REQUEST, () -> db.sortedSet("z").add("m", Double.NaN));
    failure(ErrorCode.BAD_REQUEST, Outcome.NOT_APPLIED, async.list("l").popFirstMany(-1));
    List<byte[]> many = Collections.nCopies(65, new byte[1 << 20]);
    refusal(ErrorCode.BATCH_TOO_LARGE, () -> db.list("l").asBytes().pushLastMany(many));
    assertEquals(0, db.hash("h").setMany(Map.of()));
    assertEquals(List.of(), result(async.hash("h").getMany(List.of())));
    assertNothingMoreIsSent();
  }
}
