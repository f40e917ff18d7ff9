package memdb.client;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The socket of one connection, with a thread that dials and reads and a thread that writes. Threads of the program
 * never touch a socket, so a node that does not read cannot block them, and an interrupt cannot close a connection.
 */
final class Transport {
  /** Long values are written in pieces of this size, so that the heartbeat sees their progress. */
  private static final int PIECE_BYTES = 65_536;
  /** The least time for one of several addresses of a name. */
  private static final int ADDRESS_MS_MIN = 250;
  /** Marks the end of the outgoing queue. */
  private static final OutgoingFrame END = new OutgoingFrame(0, 0, new byte[0]);

  private final Engine engine;
  private final Link link;
  private final Address address;
  private final UUID clusterId;
  /** The link's send window bounds this queue. */
  private final BlockingQueue<OutgoingFrame> outgoing = new LinkedBlockingQueue<>();
  private final AtomicLong writtenBytes = new AtomicLong();
  /** The TCP socket. Closing it never blocks, while closing the TLS socket above it would wait for a blocked write. */
  private volatile Socket plain;
  private volatile boolean isDestroyed;
  private volatile boolean isWriting;

  Transport(Engine engine, Link link, Address address) {
    this.engine = engine;
    this.link = link;
    this.address = address;
    clusterId = engine.clusterId;
  }

  void start() {
    Loop.daemon("memdb-read-" + address, () -> guard(this::dialAndRead)).start();
  }

  void send(OutgoingFrame frame) {
    outgoing.add(frame);
  }

  /** Writes the queued frames, and then signals to the node that nothing follows. */
  void end() {
    outgoing.add(END);
  }

  /** Ends both threads. */
  void destroy() {
    isDestroyed = true;
    outgoing.clear();
    outgoing.add(END);
    try {
      if (plain != null) plain.close();
    } catch (IOException alreadyBroken) {
      // The descriptor is released anyway, and the link has its error already.
    }
  }

  /**
   * Total bytes that the kernel has taken, or 0 while no write is in progress. Only growth during a write shows that
   * the node receives: an empty socket buffer would also take bytes for a machine that is gone.
   */
  long pushedBytes() {
    return isWriting ? writtenBytes.get() : 0;
  }

  private interface Work {
    void run() throws IOException, InterruptedException;
  }

  /** Runs the work of one of the two threads. Any failure of it ends the connection. */
  private void guard(Work work) {
    try {
      work.run();
    } catch (MemDbException refusal) {
      fail(refusal);
    } catch (MalformedException malformed) {
      fail(link.notUnderstood(malformed));
    } catch (UnknownHostException unknown) {
      fail(Failures.connectionLost(address, "the name of the host is not known", unknown));
    } catch (IOException | InterruptedException broken) {
      fail(Failures.connectionLost(address, Objects.toString(broken.getMessage(), broken.toString()), broken));
    } catch (RuntimeException | Error unexpected) {
      fail(Failures.connectionLost(address, unexpected.toString(), unexpected));
      throw unexpected;
    }
  }

  private void fail(MemDbException error) {
    engine.loop.run(() -> link.onBroken(error));
  }

  private void dialAndRead() throws IOException {
    Loop loop = engine.loop;
    Tls tls = engine.settings.tls();
    connect(InetAddress.getAllByName(address.host()));
    loop.run(link::onReached);
    Socket socket = tls == null ? plain : tls.secure(plain, address);
    FrameInput input = new FrameInput(socket.getInputStream());
    Handshake.Peer peer = shakeHands(input, socket.getOutputStream());
    input.trust();
    Loop.daemon("memdb-write-" + address, () -> guard(() -> write(socket))).start();
    loop.run(() -> {
      link.onReady(peer);
      // Frames may have come in one piece with the end of the handshake.
      link.onData(input);
    });
    while (input.fill()) loop.run(() -> link.onData(input));
    throw closedByNode();
  }

  /** Tries the addresses of a name in turn. They share the time for a dial, and the link's timer ends the last. */
  private void connect(InetAddress[] hosts) throws IOException {
    int eachMs = Math.max(ADDRESS_MS_MIN, Link.DIAL_MS / hosts.length);
    for (int at = 0; ; at++) {
      boolean isLast = at == hosts.length - 1;
      open();
      try {
        plain.connect(new InetSocketAddress(hosts[at], address.port()), isLast ? 0 : eachMs);
        return;
      } catch (IOException unreachable) {
        if (isLast || isDestroyed) throw unreachable;
        plain.close();
      }
    }
  }

  /**
   * A socket gets its descriptor with its first option. Java 17 misses a close that comes while it makes the
   * descriptor, and that connection would stay open. So no other thread sees the socket before it has one.
   */
  private void open() throws IOException {
    Socket socket = new Socket();
    socket.setTcpNoDelay(true);
    plain = socket;
    if (isDestroyed) socket.close();
  }

  private Handshake.Peer shakeHands(FrameInput input, OutputStream output) throws IOException {
    Settings settings = engine.settings;
    Handshake handshake =
        new Handshake(settings.keyId(), settings.secret(), engine.identity, clusterId, engine.random::nextBytes);
    output.write(new OutgoingFrame(Wire.HELLO, 0, handshake.hello).bytes());
    byte[] welcome = expect(input, Wire.WELCOME);
    Handshake.Welcomed welcomed;
    try {
      welcomed = handshake.onWelcome(welcome);
    } catch (MemDbException refusal) {
      try {
        output.write(Handshake.refusal(refusal.code()).bytes());
      } catch (IOException nodeIsGone) {
        refusal.addSuppressed(nodeIsGone);
      }
      if (handshake.stranger != null) engine.loop.run(() -> link.onStranger(handshake.stranger));
      throw refusal;
    }
    long sentAt = settings.nanoseconds().getAsLong();
    output.write(new OutgoingFrame(Wire.PROOF, 0, welcomed.proof()).bytes());
    if (expect(input, Wire.READY).length > 0) throw new MalformedException("a ready with a body");
    double roundTripMs = (settings.nanoseconds().getAsLong() - sentAt) / 1e6;
    engine.loop.run(() -> link.roundTripMs = roundTripMs);
    return welcomed.peer();
  }

  private byte[] expect(FrameInput input, int opcode) throws IOException {
    Frame frame = input.await();
    if (frame == null) throw closedByNode();
    return Handshake.bodyOf(frame, opcode);
  }

  private MemDbException closedByNode() {
    return Failures.connectionLost(address, "it was closed", null);
  }

  /** All requests that were made while the last write was in progress leave in the next one. */
  private void write(Socket socket) throws IOException, InterruptedException {
    OutputStream output = new BufferedOutputStream(socket.getOutputStream(), PIECE_BYTES);
    List<OutgoingFrame> frames = new ArrayList<>();
    for (;;) {
      frames.add(outgoing.take());
      outgoing.drainTo(frames);
      isWriting = true;
      for (OutgoingFrame frame : frames) {
        if (frame == END) {
          output.flush();
          socket.shutdownOutput();
          return;
        }
        write(frame, output);
      }
      output.flush();
      isWriting = false;
      frames.clear();
    }
  }

  private void write(OutgoingFrame frame, OutputStream output) throws IOException {
    byte[] body = frame.body();
    output.write(frame.header());
    for (int at = 0; at < body.length; at += PIECE_BYTES) {
      int count = Math.min(PIECE_BYTES, body.length - at);
      output.write(body, at, count);
      writtenBytes.addAndGet(count);
    }
    if (frame.terms().flags() != 0) output.write(frame.terms().bytes());
  }
}
