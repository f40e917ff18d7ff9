package memdb.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static memdb.client.Checks.refusal;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.net.URLEncoder;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class ConnectionUrlTest {
  private static final byte[] BYTES = HexFormat.of().parseHex("fbff".repeat(16));
  private static final String SECRET = Base64.getUrlEncoder().withoutPadding().encodeToString(BYTES);
  private static final String KEY = "memdb://app:" + SECRET + "@";

  @Test
  void everyPartIsRead() {
    ConnectionUrl url =
        new ConnectionUrl(" '" + KEY + "a,b:1, [fe80::1%25eth0]:2/?timeout=5&consistency=all&ca=/x+y%20z'\n");
    assertEquals("app", url.keyId);
    assertEquals("a:10000, b:1, [fe80::1%eth0]:2", Address.listed(url.seeds));
    assertEquals(List.of(5L, Consistency.ALL, true, Path.of("/x+y z")),
        List.of(url.timeoutMs, url.consistency, url.tls, url.caFile));
  }

  @Test
  void aSecretMayBeWrittenInEveryWayThatToolsHave() {
    String base64 = Base64.getEncoder().encodeToString(BYTES);
    for (String secret : List.of(SECRET, base64, URLEncoder.encode(base64, UTF_8), HexFormat.of().formatHex(BYTES))) {
      assertArrayEquals(BYTES, new ConnectionUrl("memdb://app:" + secret + "@host").secret);
    }
  }

  @Test
  void whatCannotBeIsRefusedWithoutShowingTheSecret() {
    bad("is the variable set", null);
    bad("must have the form", "redis://app:" + SECRET + "@host");
    bad("names no secret", "memdb://" + SECRET + "@host");
    bad("this one has 44", "memdb://app:" + SECRET + "A@host");
    bad("encodes nothing", "memdb://app:" + SECRET + "%@host");
    bad("key id", "memdb://a b:" + SECRET + "@host");
    bad("in brackets", KEY + "::1");
    bad("1 to 65535", KEY + "host:70000");
    bad("known are timeout", KEY + "host/?ttl=1");
    bad("sets tls twice", KEY + "host/?tls=true&tls=true");
    bad("at least 1", KEY + "host/?timeout=0");
    bad("one, quorum, all, serial", KEY + "host/?consistency=most");
    bad("leave out one of them", KEY + "host/?tls=false&ca=x");
    bad("no-such-file.pem, cannot be used", KEY + "host/?ca=no-such-file.pem");
  }

  private static void bad(String advice, String url) {
    MemDbException error = refusal(ErrorCode.BAD_REQUEST, () -> MemDb.builder(url).build());
    Checks.says(advice, error);
    assertFalse(error.toString().contains(SECRET));
  }
}
