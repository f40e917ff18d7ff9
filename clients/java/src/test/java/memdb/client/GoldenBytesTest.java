package memdb.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static memdb.client.Checks.refusal;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayInputStream;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.UUID;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What the client writes and reads is what protocol/PROTOCOL.md shows. */
class GoldenBytesTest {
  private static final long TWO_32 = 1L << 32;
  private static final byte[] ID = new BodyWriter(16).u64(TWO_32 + 7).u64(0x8506070801020304L).finish();
  private static final byte[] K = bytes("k");

  private final ProtocolDocument document = new ProtocolDocument();

  @Test
  void everyExampleForClientsHolds() {
    keys();
    batches();
    serialOperations();
    counters();
    scans();
    watches();
    topologies();
    handshake();
    Set<String> unused = document.examplesForClients();
    unused.removeAll(document.used);
    assertEquals(Set.of("backup-read", "kill", "snapshot"), unused, "only backups and administration are left out");
  }

  @Test
  void theErrorCodesAreThoseOfTheTable() {
    List<String> rows = Pattern.compile("(?m)^\\| (\\d+) +\\| ([a-z-]+) +\\| (?:not-applied|unknown) +\\| (yes|no) ")
        .matcher(document.text).results()
        .map(row -> row.group(1) + " " + row.group(2).toUpperCase(Locale.ROOT).replace('-', '_') + " " + row.group(3))
        .toList();
    assertEquals(rows, Stream.of(ErrorCode.values())
        .map(code -> code.number + " " + code + (code.isRetryable ? " yes" : " no")).toList());
  }

  @Test
  void anErrorOfALaterReleaseIsUnderstoodHalfway() {
    byte[] body = new BodyWriter(12).u16(999).u8(7).u8(1).u16(0).u16(3).bytes(bytes("a\nb!")).finish();
    MemDbException error = Checks.is(ErrorCode.NOT_SUPPORTED, Outcome.UNKNOWN, new BodyReader(body, 0, 12).error());
    assertEquals("a b (error code 999)", error.getMessage());
  }

  @Test
  void damagedRepliesAreRefusedOrReadAndNothingElse() {
    int refused = damage("quorum-get-reply", KeyRequests.quorumGet(0, K))
        + damage("get-reply", KeyRequests.getVersion(2, K))
        + damage("get-many-reply", BatchRequests.getMany(1, List.of(K, K)))
        + damage("set-many-reply", BatchRequests.setMany(1, List.of(K, K), List.of(K, K), Expiry.NEVER))
        + damage("scan-reply", ScanPlace.START.request(Wire.SCAN, K))
        + damage("watch-reply", WatchMessages.request(new WatchState(false, K, null, false).ask(1), 0))
        + damage("change-reply", SerialRequest.change(K, Change.add(1)).copy(ID, false, 0))
        + damage("topology", Placement.REQUEST);
    assertTrue(refused > 500, "refused: " + refused);
  }

  @Test
  void aFrameIsJudgedByItsLengthBeforeAnythingIsKeptForIt() {
    for (long length : new long[] {23, 573, 0xffff_ffffL}) {
      FrameInput input = new FrameInput(new ByteArrayInputStream(new BodyWriter(4).u32(length).finish()));
      assertThrows(MalformedException.class, input::await);
    }
  }

  private void keys() {
    assertArrayEquals(document.bytes("ping"), new OutgoingFrame(Wire.PING, 0, 1, 2000, 5, 0, bytes("hi")).bytes());
    Request<Optional<String>> get = KeyRequests.getText(Consistency.QUORUM.level, bytes("user:1"));
    assertFrame("get", get, 7, 1500, TWO_32 + 2);
    assertEquals(Optional.of("Ada"), read(get, "get-reply"));
    assertEquals(Optional.empty(), read(get, "get-absent"));
    assertEquals(new Version(bytes("Ada"), new Stamp(TWO_32 + 3, 2), 0),
        read(KeyRequests.getVersion(2, K), "get-reply"));
    Request<Void> set = KeyRequests.set(Consistency.ALL.level, K, new byte[] {0, -1}, Expiry.NEVER);
    assertFrame("set", set, 8, 0, 12);
    assertFrame("set-expiring", KeyRequests.set(2, K, bytes("v"), Expiry.after(TWO_32 + 10_000)), 8, 0, 12);
    assertFrame("set-deadline", KeyRequests.set(2, K, bytes("v"), Expiry.at(4_102_444_800_000L)), 8, 0, 12);
    assertNull(read(set, "set-reply"));
    MemDbException error =
        Checks.is(ErrorCode.UNAVAILABLE, Outcome.NOT_APPLIED, document.frame("error-reply").body().error());
    assertEquals(List.of(true, Optional.of("2"), "1 of 3."),
        List.of(error.isRetryable(), error.node(), error.getMessage()));

    QuorumResult result = read(KeyRequests.quorumGet(0, K), "quorum-get-reply");
    assertFalse(result.agreed());
    assertEquals("b", result.mostUpToDate());
    assertEquals(List.of("1 \"b\" at 20/1", "2 \"a\" at 9/3", "3 slow", "4 absent at 0/0"), result.responses().stream()
        .map(one -> one.node() + " " + one.version().map(Version::toString)
            .orElseGet(() -> one.error().orElseThrow().getMessage()))
        .toList());
  }

  private void batches() {
    Request<List<BatchRequests.Answer>> get =
        BatchRequests.getMany(Consistency.ONE.level, List.of(bytes("a"), bytes("bc")));
    assertFrame("get-many", get, 10, 0, 21);
    assertEquals(Arrays.asList("x", null),
        read(get, "get-many-reply").stream().map(one -> Arguments.text(one.value())).toList());
    Request<List<BatchRequests.Answer>> set =
        BatchRequests.setMany(2, List.of(bytes("a"), bytes("b")), List.of(bytes("x"), bytes("")), Expiry.NEVER);
    assertFrame("set-many", set, 11, 0, 22);
    Request<?> expiring = BatchRequests.setMany(2, List.of(bytes("a")), List.of(bytes("x")), Expiry.after(10_000));
    assertFrame("set-many-expiring", expiring, 11, 0, 22);
    List<BatchRequests.Answer> answers = read(set, "set-many-reply");
    assertNull(answers.get(0).error());
    Checks.is(ErrorCode.OVERLOADED, Outcome.NOT_APPLIED, answers.get(1).error());
  }

  private void serialOperations() {
    SerialRequest<CasResult> cas = SerialRequest.cas(K, bytes("free"), bytes("held"), Expiry.after(60_000));
    assertArrayEquals(document.bytes("cas"), cas.copy(ID, true, 1).body());
    CasResult found = cas.reader().apply(document.body("cas-reply"));
    assertEquals(List.of(false, Optional.of("held"), new Stamp(90, 2)),
        List.of(found.applied(), found.actual(), found.stamp()));
    assertArrayEquals(document.bytes("serial-set"),
        SerialRequest.set(K, bytes("v"), Expiry.NEVER).copy(ID, false, 0).body());
    assertEquals(Resolution.APPLIED,
        SerialRequest.resolve(cas.operationId(ID)).reader().apply(document.body("resolve-reply")));
    SerialRequest<ChangeResult> change =
        SerialRequest.change(K, Change.set("held").ifValue("free").expireAfter(Duration.ofMinutes(1)));
    assertArrayEquals(document.bytes("change"), change.copy(ID, false, 0).body());
    ChangeResult made = change.reader().apply(document.body("change-reply"));
    assertEquals(List.of(true, Optional.of("free"), new Stamp(90, 2)),
        List.of(made.applied(), made.before(), made.stamp()));
  }

  private void counters() {
    byte[] hits = bytes("hits");
    Request<Void> plain = KeyRequests.counterAdd(Consistency.ONE.level, hits, TWO_32 + 5, true, Expiry.NEVER);
    assertFrame("counter-add", plain, 7, 2000, 90);
    SerialRequest<Long> add = SerialRequest.add(hits, -(TWO_32 + 5), false, Expiry.NEVER);
    assertArrayEquals(document.bytes("counter-add-serial"), add.copy(ID, true, 1).body());
    assertEquals(-(TWO_32 + 5), add.reader().apply(document.body("counter-add-serial-reply")));
    SerialRequest<TryAddResult> bounded = SerialRequest.tryAdd(hits, 2, 5, Expiry.after(1000));
    assertArrayEquals(document.bytes("counter-try-add"), bounded.copy(ID, false, 0).body());
    assertEquals(new TryAddResult(false, 1, Optional.of(Duration.ofMillis(250))),
        bounded.reader().apply(document.body("counter-try-add-reply")));
    assertEquals(-(TWO_32 + 5), read(KeyRequests.counterGet(2, hits), "counter-get-reply"));
  }

  private void scans() {
    Request<ScanPlace.Page> scan = new ScanPlace(1, TWO_32 / 2 + 5, bytes("b")).request(Wire.SCAN, bytes("a"));
    assertFrame("scan", scan, 12, 1500, 22);
    assertFrame("counter-scan", ScanPlace.START.request(Wire.COUNTER_SCAN, bytes("hits:")), 12, 1500, 22);
    ScanPlace.Page page = read(scan, "scan-reply");
    assertEquals(List.of("x", "yz"), page.keys().stream().map(Arguments::text).toList());
    ScanPlace next = page.next();
    assertEquals(List.of(1, TWO_32 / 2 + 9, "yz"),
        List.of(next.partition(), next.position(), Arguments.text(next.lastKey())));
  }

  private void watches() {
    byte[] token = HexFormat.of().parseHex("aabb");
    WatchMessages.Ask ask = new WatchMessages.Ask(false, false, bytes("c/"), token, List.of(bytes("c/x")), 10_000);
    Request<WatchMessages.Reply> watch = WatchMessages.request(ask, 0);
    assertFrame("watch", watch, 13, 15_000, 22);
    WatchState state = new WatchState(false, bytes("c/"), "qrs", false);
    assertEquals("[PUT c/a \"yellow\" at 23/2 until 2023-11-14T22:14:20Z, DELETE c/x absent at 20/1]",
        state.take(read(watch, "watch-reply")).toString());
    assertEquals("qsw", state.token());
  }

  private void topologies() {
    Placement placement = Placement.REQUEST.reader().apply(document.body("topology"));
    List<Topology.Member> nodes = List.of(
        new Topology.Member(1, UUID.fromString("a1000000-0000-4000-8000-000000000001"), "h:1", "z", "m"),
        new Topology.Member(5, UUID.fromString("a5000000-0000-4000-8000-000000000005"), "h:3", "", "n"));
    assertEquals(new Topology(3, UUID.fromString("c1000000-0000-4000-8000-00000000000c"), 2, 1, nodes),
        placement.topology());
    assertEquals(0x1234abcd, placement.hashSeed());
    assertArrayEquals(new int[] {1, 0}, placement.owners());
    assertArrayEquals(new int[] {0, 0}, Placement.REQUEST.reader().apply(document.body("topology-pending")).owners());
  }

  /**
   * In the example a node dials, so the hello of a client differs in role, features, generation, boot nonce and
   * address.
   */
  private void handshake() {
    byte[] hello = Handshake.bodyOf(document.frame("hello"), Wire.HELLO);
    byte[] welcome = Handshake.bodyOf(document.frame("welcome"), Wire.WELCOME);
    Queue<byte[]> random = new ArrayDeque<>(List.of(counting(0x20), counting(0x40)));
    UUID identity = UUID.fromString("a2000000-0000-4000-8000-000000000002");
    UUID cluster = UUID.fromString("c1000000-0000-4000-8000-00000000000c");
    Handshake own =
        new Handshake("k1", counting(0), identity, cluster, into -> System.arraycopy(random.remove(), 0, into, 0, 32));
    byte[] ofClient = new BodyWriter(120)
        .u8(1).u8(Wire.FORMAT_HIGHEST).u8(1).u8(2).u32(8191 + 16_384 + 65_536 + 131_072 + 262_144 + 8_388_608)
        .bytes(Arrays.copyOfRange(hello, 8, 40)).zeros(12)
        .bytes(Arrays.copyOfRange(hello, 52, 118)).u16(0)
        .finish();
    assertArrayEquals(ofClient, own.hello);

    byte[] shared = Handshake.agree(counting(0x20), Arrays.copyOfRange(welcome, 52, 84));
    Handshake.Proofs proofs = Handshake.proofs(counting(0), shared, hello, welcome);
    assertArrayEquals(Arrays.copyOfRange(welcome, 116, 148), proofs.server());
    assertArrayEquals(document.bytes("proof"), new OutgoingFrame(Wire.PROOF, 0, proofs.client()).bytes());
    assertEquals(0, Handshake.bodyOf(document.frame("ready"), Wire.READY).length);

    Checks.says("did not prove", refusal(ErrorCode.AUTHENTICATION_FAILED, () -> own.onWelcome(welcome)));
    welcome[23] ^= 1;
    System.arraycopy(Handshake.proofs(counting(0), shared, own.hello, welcome).server(), 0, welcome, 116, 32);
    refusal(ErrorCode.WRONG_CLUSTER, () -> own.onWelcome(welcome));
    Arrays.fill(welcome, 52, 84, (byte) 0);
    Checks.says("low order", refusal(ErrorCode.AUTHENTICATION_FAILED, () -> own.onWelcome(welcome)));
  }

  /** Cuts the body at each place, and sets each byte to 255. Returns how many of these were refused. */
  private int damage(String name, Request<?> request) {
    byte[] whole = document.bytes(name);
    int start = whole[4] == Wire.VERSION && whole[5] == request.opcode() ? Wire.HEADER_BYTES : 0;
    int refused = 0;
    for (int at = start; at < whole.length; at++) {
      byte[] changed = whole.clone();
      changed[at] = -1;
      for (BodyReader body : List.of(new BodyReader(whole, start, at), new BodyReader(changed, start, whole.length))) {
        try {
          request.reader().apply(new Frame(request.opcode(), Wire.FLAG_REPLY, 0, 0, 0, body));
        } catch (MalformedException expected) {
          refused++;
        }
      }
    }
    return refused;
  }

  private void assertFrame(String name, Request<?> request, int correlation, long deadlineMs, long counter) {
    OutgoingFrame frame = new OutgoingFrame(request.opcode(), 0, correlation, deadlineMs, counter, 3, request.body());
    assertArrayEquals(document.bytes(name), frame.bytes(), name);
  }

  private <T> T read(Request<T> request, String name) {
    Frame frame = document.frame(name);
    assertEquals(request.opcode(), frame.opcode());
    return request.reader().apply(frame);
  }

  private static byte[] counting(int from) {
    byte[] bytes = new byte[32];
    for (int at = 0; at < bytes.length; at++) bytes[at] = (byte) (from + at);
    return bytes;
  }

  private static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }
}
