package memdb.client;

import static memdb.client.Checks.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.math.BigInteger;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class KeysTest {
  /** test/client/key-parts.test.ts has the same key. */
  @Test
  void aKeyIsThatOfTheTypeScriptClient() {
    Instant time = Instant.parse("2027-01-31T09:05:00Z");
    List<Object> parts = List.of("order", "ada:x 5%;é", "", 0L, 42L, -42L, BigInteger.TWO.pow(63), time);
    String key = "order#:ada;3Ax%205%25;3Bé#:%#:#a0#:#b42#:#Y57#:#s9223372036854775808#:#2027-01-31T09.05.00.000Z";
    assertEquals(key, Keys.of(parts.toArray()));
    assertEquals(List.of(parts, parts), List.of(Keys.parts(key), Keys.parts(Keys.prefix(parts.toArray()))));
    assertEquals(Keys.of(7L, time), Keys.of(7, time.plusNanos(999_999)));
  }

  @Test
  void keysSortAsTheirParts() {
    List<Object> ascending = List.of(
        Instant.parse("0000-01-01T00:00:00Z"), Instant.EPOCH, Long.MIN_VALUE, -10L, -9L, 0L, 9L, 10L, Long.MAX_VALUE,
        "", "\0", "#:", "$1\\", "a", "a b", "a-", "a0", "a:", "a;", "a<", "\uffff", "😀");
    for (int at = 1; at < ascending.size(); at++) {
      byte[] lower = Arguments.bytes(Keys.of(ascending.get(at - 1), "z"));
      String key = Keys.of(ascending.get(at), "a");
      assertEquals(-1, Integer.signum(Arrays.compareUnsigned(lower, Arguments.bytes(key))), key);
      assertEquals(List.of(ascending.get(at), "a"), Keys.parts(key));
    }
  }

  @Test
  void whatIsNoPartOrNoKeyOfPartsIsRefused() {
    for (Object part : Arrays.asList(null, 1.5, true, "\ud800", Instant.MAX, BigInteger.TEN.pow(26), List.of("a"))) {
      refusal(ErrorCode.BAD_REQUEST, () -> Keys.of("a", part));
    }
    refusal(ErrorCode.BAD_REQUEST, Keys::prefix);
    for (String key : List.of("", "user:1", "#a42", "#Z9", "%41", "a#:#:b", "#2027-02-30T00.00.00.000Z")) {
      refusal(ErrorCode.BAD_REQUEST, () -> Keys.parts(key));
    }
  }
}
