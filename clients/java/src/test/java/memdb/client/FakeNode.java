package memdb.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;

/** A node on a real socket. It answers pings and requests for the topology, and hands all others to the test. */
final class FakeNode {
  /** Random, since a client in another process may still dial a port that a node here has taken over. */
  static final byte[] SECRET = new byte[32];

  static {
    new SecureRandom().nextBytes(SECRET);
  }

  final int number;
  final FakeCluster cluster;
  final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
  volatile byte[] secret = SECRET;
  /** It answers no pings, and reads on. */
  volatile boolean isMute;
  /** It hands pings to the test too. */
  volatile boolean holdsPings;
  volatile String zone = "";
  /** Each request for data takes a permit before the next one is read. */
  volatile Semaphore reads = new Semaphore(Integer.MAX_VALUE);
  /** What the topology names instead of its address, unless it is null. */
  volatile String advertised;
  /** It has bootstrapped a cluster of its own, under the same name. */
  volatile boolean hasSplit;
  final AtomicInteger welcomes = new AtomicInteger();
  private volatile ServerSocket listener;
  private Thread accepting;

  FakeNode(FakeCluster cluster, int number) {
    this.cluster = cluster;
    this.number = number;
    listen();
  }

  String address() {
    return "127.0.0.1:" + listener.getLocalPort();
  }

  /** Takes a new port. */
  void listen() {
    ServerSocket server = io(() -> new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1")));
    listener = server;
    accepting = untilClosed(server, () -> {
      for (;;) {
        Socket socket = server.accept();
        sockets.add(socket);
        untilClosed(socket, () -> serve(socket));
      }
    });
  }

  void stop() {
    close(listener);
    // The kernel takes connections until the thread has left its accept.
    Checks.until("the node accepts no more", () -> !accepting.isAlive());
    sockets.forEach(FakeNode::close);
  }

  /** One request, and the ways to answer it. */
  record Asked(FakeNode node, Socket socket, int opcode, int correlation, long counter, byte[] body, Terms terms) {
    /** Of a plain set: "key=value". Of other requests about one key: "key=". */
    String entry() {
      BodyReader reader = new BodyReader(body, 2, body.length);
      return reader.text(reader.u16()) + "=" + reader.text(reader.remaining());
    }

    void confirm() {
      value("");
    }

    void value(String text) {
      byte[] value = text.getBytes(UTF_8);
      reply(0, new BodyWriter(Wire.STAMP_BYTES + value.length).u64(1).u32(node.number).bytes(value).finish());
    }

    void refuse(ErrorCode code, Outcome outcome) {
      reply(Wire.FLAG_ERROR, error(code, outcome));
    }

    void refuseAtLastingLimit() {
      refuseSaying(ErrorCode.MEMORY_FULL, true, "Memory is full. (waiting does not help)");
    }

    void refuseSaying(ErrorCode code, boolean isRetryable, String text) {
      byte[] message = text.getBytes(UTF_8);
      reply(Wire.FLAG_ERROR, new BodyWriter(8 + message.length)
          .u16(code.number).u8(0).u8(isRetryable ? 1 : 0).u16(0).u16(message.length).bytes(message).finish());
    }

    void goodbye() {
      byte[] error = error(ErrorCode.SHUTTING_DOWN, Outcome.NOT_APPLIED);
      send(socket, new OutgoingFrame(Wire.GOODBYE, Wire.FLAG_REPLY | Wire.FLAG_ERROR, error));
    }

    void drop() {
      close(socket);
    }

    void reply(int flags, byte[] answer) {
      FakeCluster cluster = node.cluster;
      send(socket,
          new OutgoingFrame(opcode, Wire.FLAG_REPLY | flags, correlation, 0, cluster.counter, cluster.epoch, answer));
    }

    private static byte[] error(ErrorCode code, Outcome outcome) {
      return new BodyWriter(8).u16(code.number).u8(outcome.ordinal()).u8(code.isRetryable ? 1 : 0).zeros(4).finish();
    }
  }

  private Void serve(Socket socket) throws IOException {
    socket.setTcpNoDelay(true);
    FrameInput input = new FrameInput(socket.getInputStream());
    Frame hello = input.await();
    if (hello == null) return null;
    send(socket, new OutgoingFrame(Wire.WELCOME, 0, welcome(Handshake.bodyOf(hello, Wire.HELLO))));
    welcomes.incrementAndGet();
    Frame proof = input.await();
    if (proof == null || proof.opcode() != Wire.PROOF) return null;
    send(socket, new OutgoingFrame(Wire.READY, 0, new byte[0]));
    input.trust();
    for (Frame frame = input.await(); frame != null; frame = input.await()) {
      byte[] body = frame.body().bytes(frame.body().remaining() - 8 * Integer.bitCount(frame.flags() >> 8));
      Asked asked = new Asked(this, socket, frame.opcode(), frame.correlation(), frame.counter(), body, termsOf(frame));
      if (frame.opcode() == Wire.TOPOLOGY) asked.reply(0, cluster.topology());
      else if (frame.opcode() != Wire.PING || holdsPings) {
        cluster.requests.add(asked);
        reads.acquireUninterruptibly();
      } else if (!isMute) asked.reply(0, body);
    }
    return null;
  }

  private static Terms termsOf(Frame frame) {
    return new Terms(
        frame.has(Wire.FLAG_BOUND) ? frame.body().u53() : Terms.NONE,
        frame.has(Wire.FLAG_FLOOR) ? frame.body().u53() : 0,
        frame.has(Wire.FLAG_SINCE) ? frame.body().u53() : Terms.NONE,
        frame.has(Wire.FLAG_FOLLOWED_UP_TO) ? frame.body().u53() : 0,
        frame.has(Wire.FLAG_FOLLOWS) ? frame.body().u53() : 0);
  }

  private byte[] welcome(byte[] hello) {
    byte[] scalar = new byte[32];
    int features = Wire.FEATURES & ~(cluster.hasDisks ? Wire.FEATURE_DISKLESS : 0);
    byte[] welcome = new BodyWriter(148)
        .u16(Wire.VERSION).u16(number).u32(features).u64(cluster.id).u64(hasSplit ? 1 : cluster.founding).zeros(28)
        .bytes(Handshake.publicKey(scalar)).zeros(64)
        .finish();
    byte[] shared = Handshake.agree(scalar, Arrays.copyOfRange(hello, 52, 84));
    System.arraycopy(Handshake.proofs(secret, shared, hello, welcome).server(), 0, welcome, 116, 32);
    return welcome;
  }

  private interface Io<T> {
    T run() throws IOException;
  }

  private Thread untilClosed(Closeable resource, Io<Void> work) {
    Thread thread = Loop.daemon("fake-node", () -> {
      try {
        work.run();
      } catch (IOException | UncheckedIOException closed) {
        // Tests end connections and listeners at any moment.
      } finally {
        close(resource);
        sockets.remove(resource);
      }
    });
    thread.start();
    return thread;
  }

  private static void send(Socket socket, OutgoingFrame frame) {
    io(() -> {
      socket.getOutputStream().write(frame.bytes());
      return null;
    });
  }

  static void close(Closeable resource) {
    io(() -> {
      resource.close();
      return null;
    });
  }

  private static <T> T io(Io<T> work) {
    try {
      return work.run();
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
  }
}
