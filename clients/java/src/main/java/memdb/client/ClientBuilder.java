package memdb.client;

import java.time.Duration;
import java.util.function.LongSupplier;
import javax.net.ssl.SSLContext;

/** Further settings of a client, which override those of its URL; {@link MemDb#builder} makes one. */
public final class ClientBuilder {
  private static final int IN_FLIGHT_MAX = 32_768;

  private final ConnectionUrl url;
  private long timeoutMs;
  private long connectTimeoutMs = 5000;
  private Consistency consistency;
  private String zone;
  private String keyPrefix;
  private long token;
  private int maxInFlight = 4096;
  private int maxQueued = 262_144;
  private boolean repeatWrites = true;
  private boolean waitForMajority = true;
  private long silentAfterMs = 60;
  private SSLContext sslContext;
  private String serverName;
  private ClusterListener listener;
  private LongSupplier nanoseconds = System::nanoTime;

  ClientBuilder(String text) {
    url = new ConnectionUrl(text);
    timeoutMs = url.timeoutMs;
    consistency = url.consistency;
    zone = url.zone;
    keyPrefix = url.keyPrefix;
  }

  /** How long a call may take, retries included, unless it says otherwise. The default is 2 seconds. */
  public ClientBuilder timeout(Duration timeout) {
    timeoutMs = Arguments.timeoutMs("timeout", timeout);
    return this;
  }

  /** How long {@link #connect} may take until a node answers. The default is 5 seconds. */
  public ClientBuilder connectTimeout(Duration timeout) {
    connectTimeoutMs = Arguments.timeoutMs("connectTimeout", timeout);
    return this;
  }

  /** The consistency of calls that name none. The default is {@link Consistency#QUORUM}. */
  public ClientBuilder consistency(Consistency level) {
    consistency = Arguments.given("consistency", level);
    return this;
  }

  /**
   * The zone in which this program runs, as in {@code node.zone} of the nodes. Requests go to the replicas there first.
   * The default is the zone with the shortest measured round trip.
   */
  public ClientBuilder zone(String name) {
    if (Arguments.given("zone", name).isEmpty()) {
      throw Failures.badArgument("zone must be the name of a zone, as in node.zone, and is empty.");
    }
    zone = name;
    return this;
  }

  /**
   * Text that is put before the names of keys, counters, locks and collections, and before the prefixes of scans and
   * watches. Results come without it. It counts towards a key's length.
   */
  public ClientBuilder keyPrefix(String prefix) {
    keyPrefix = Arguments.given("keyPrefix", prefix);
    return this;
  }

  /** The {@link MemDb#token} of another client. This client's writes are then newer than all that one had seen. */
  public ClientBuilder token(long sessionToken) {
    if (sessionToken < 0 || sessionToken > Wire.COUNTER_MAX) {
      throw Failures.badArgument("token must be what token() of a client gave, a number from 0 to 2^53 - 1.");
    }
    token = sessionToken;
    return this;
  }

  /** Requests that may wait for replies on one connection, from 1 to 32,768. The default is 4,096. More are queued. */
  public ClientBuilder maxInFlight(int requests) {
    maxInFlight = Arguments.within("maxInFlight", requests, 1, IN_FLIGHT_MAX);
    return this;
  }

  /** Operations that may be queued in the client. The default is 262,144. One more fails with {@code QUEUE_FULL}. */
  public ClientBuilder maxQueued(int operations) {
    maxQueued = Arguments.within("maxQueued", operations, 0, Integer.MAX_VALUE);
    return this;
  }

  /**
   * Whether a plain write is sent again when its node is lost, as it is by default. With false it fails with
   * {@link Outcome#UNKNOWN} instead. That is for writes at {@link Consistency#ONE}, whose repeat can take effect twice.
   */
  public ClientBuilder repeatWrites(boolean repeats) {
    repeatWrites = repeats;
    return this;
  }

  /**
   * Whether a call whose key has no majority is retried until its timeout, as it is by default. With false it fails with
   * {@link ErrorCode#UNAVAILABLE} once each replica has refused it twice, which suits a health check.
   */
  public ClientBuilder waitForMajority(boolean waits) {
    waitForMajority = waits;
    return this;
  }

  /**
   * After how long the client leaves a node that owes an answer and says nothing, from 6 ms to a minute. The default is
   * 60 ms. Raise it for machines that pause.
   */
  public ClientBuilder silentAfter(Duration silence) {
    long ms = Arguments.timeoutMs("silentAfter", silence);
    if (ms < 6 || ms > 60_000) throw Failures.badArgument("silentAfter must be from 6 ms to a minute.");
    silentAfterMs = ms;
    return this;
  }

  /** Connections use TLS with the trust store of this context. The name in a certificate is still checked. */
  public ClientBuilder tls(SSLContext context) {
    sslContext = Arguments.given("SSLContext", context);
    return this;
  }

  /** The name that the certificates of all nodes must have, instead of the dialed host. */
  public ClientBuilder serverName(String name) {
    if (Arguments.given("server name", name).isBlank()) throw Failures.badArgument("The server name is empty.");
    serverName = name;
    return this;
  }

  /** The listener is notified of nodes that come and go, from the first connection on. */
  public ClientBuilder listener(ClusterListener told) {
    listener = Arguments.given("listener", told);
    return this;
  }

  /** Connects as {@link MemDb#connect} does. Each call makes a new client. */
  public MemDb connect() {
    Engine engine = build();
    engine.open();
    return new MemDb(engine);
  }

  /** Replaces the clock, for tests. */
  ClientBuilder clock(LongSupplier monotonicNanoseconds) {
    nanoseconds = monotonicNanoseconds;
    return this;
  }

  Engine build() {
    boolean isTls = sslContext != null || Boolean.TRUE.equals(url.tls);
    if (serverName != null && !isTls) {
      throw Failures.badArgument("serverName needs TLS: add tls=true or ca=FILE to the URL.");
    }
    Tls tls = isTls ? new Tls(sslContext == null ? url.caFile : null, sslContext, serverName) : null;
    return new Engine(new Settings(
        url.seeds, url.keyId, url.secret, tls, timeoutMs, connectTimeoutMs, consistency, zone, token, maxInFlight,
        maxQueued, listener, new KeyPrefix(Arguments.bytes(keyPrefix)), repeatWrites, waitForMajority, silentAfterMs,
        nanoseconds));
  }
}
