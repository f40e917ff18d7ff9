package memdb.client;

import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/** Holds the parts of one client, and opens and closes it. All but the final fields need the loop's lock. */
final class Engine {
  final Settings settings;
  final SecureRandom random = new SecureRandom();
  final UUID identity = UUID.randomUUID();
  final Loop loop;
  final Callbacks callbacks;
  final Session session;
  final Counts counts = new Counts();
  final Patience patience = new Patience();
  final JoinGate joinGate = new JoinGate();
  final Dispatcher dispatcher;
  final Connections connections;
  /** Every connection that has not ended. */
  final Set<Link> links = new LinkedHashSet<>();
  /** Watches that wait for a node. */
  final Set<Watch> watches = new LinkedHashSet<>();
  final Set<Worker> workers = new LinkedHashSet<>();
  /** By space, and by space and key. They need no lock. */
  final Turns writesOfSpaces = new Turns(Root.WRITES_IN_FLIGHT_MAX);
  final Turns writersOfKeys = new Turns(1);
  /** The cluster's format. It needs no lock. */
  volatile int format;
  /** The locks that are in use, by their stored keys. */
  private final Map<ByteBuffer, LockLine> locks = new HashMap<>();
  /** The cluster that nodes must belong to, once the first topology has come. */
  UUID clusterId = Handshake.NO_CLUSTER;
  /** Set for good once a node with a disk has answered: no other cluster is followed then. */
  boolean isPinned;
  boolean isClosing;
  private final Loop.Timer connectTimer;
  /** Completes with null, or with the reason why the client could not be opened. */
  private final CompletableFuture<MemDbException> opened = new CompletableFuture<>();
  private final CompletableFuture<Void> closed = new CompletableFuture<>();
  private boolean isOpening = true;
  private boolean isDisconnecting;
  private int calls;

  Engine(Settings settings) {
    this.settings = settings;
    loop = new Loop(settings.nanoseconds(), () -> locks.values().forEach(LockLine::onPause));
    callbacks = new Callbacks(loop, settings.listener());
    session = new Session(settings.token(), random.nextLong());
    dispatcher = new Dispatcher(this);
    connections = new Connections(this);
    connectTimer = loop.timer(this::giveUpOpening);
  }

  /** Waits until a node has answered and the topology is known. A client that fails to open closes itself. */
  void open() {
    loop.start();
    loop.run(() -> {
      connectTimer.after(settings.connectTimeoutMs());
      connections.start();
    });
    if (!await(opened)) {
      loop.run(this::beginClosing);
      throw Failures.abortedUnsent().here();
    }
    if (opened.join() != null) throw opened.join().here();
  }

  /** An interrupt ends the waiting, and the client continues closing by itself. */
  void close() {
    Worker.closeAll(loop.get(() -> List.copyOf(workers)));
    loop.run(this::beginClosing);
    // One may have started meanwhile.
    Worker.closeAll(loop.get(() -> List.copyOf(workers)));
    await(closed);
  }

  Statistics statistics() {
    return loop.get(() -> new Statistics(
        counts.operations, counts.succeeded, counts.notApplied, counts.unknown, counts.retries, counts.connectionsLost,
        counts.reconnects, calls, dispatcher.operations.queued(), connections.up()));
  }

  /** {@code error} is null when the client is ready. Only the first call counts. */
  void onOpened(MemDbException error) {
    if (!isOpening) return;
    isOpening = false;
    connectTimer.stop();
    loop.afterwards(() -> opened.complete(error));
    if (error != null) loop.soon(this::beginClosing);
  }

  void onCallBegun() {
    calls++;
  }

  void onCallEnded() {
    calls--;
    if (isClosing) loop.soon(this::goOnClosing);
  }

  LockLine lockLine(byte[] key) {
    return locks.computeIfAbsent(ByteBuffer.wrap(key), absent -> new LockLine(this, key));
  }

  void onLockUnused(byte[] key) {
    locks.remove(ByteBuffer.wrap(key));
    if (isClosing) loop.soon(this::goOnClosing);
  }

  void onLinkEnded(Link link) {
    links.remove(link);
    if (isClosing) loop.soon(this::goOnClosing);
  }

  /** False when the thread was interrupted; its flag is set again then. The future must never fail. */
  static boolean await(CompletableFuture<?> future) {
    try {
      future.get();
      return true;
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      return false;
    } catch (ExecutionException failure) {
      throw new IllegalStateException("invariant: a future of the client itself failed", failure);
    }
  }

  private void giveUpOpening() {
    MemDbException last = connections.lastError();
    // A refusal is more informative than a seed that did not answer.
    if (Failures.isLasting(last)) onOpened(last);
    else onOpened(Failures.connectFailed(settings.connectTimeoutMs(), settings.seeds(), last));
  }

  private void beginClosing() {
    isClosing = true;
    connectTimer.stop();
    locks.values().forEach(LockLine::close);
    for (Watch watch : List.copyOf(watches)) watch.end();
    goOnClosing();
  }

  /** Waits for the calls, each until its timeout at most; then ends the connections, and last the timers. */
  private void goOnClosing() {
    if (calls > 0 || !locks.isEmpty()) return;
    if (!isDisconnecting) {
      isDisconnecting = true;
      connections.close();
    }
    if (!links.isEmpty()) return;
    loop.stop();
    loop.afterwards(() -> closed.complete(null));
  }
}
