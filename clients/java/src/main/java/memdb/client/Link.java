package memdb.client;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/** One connection to one node, from its dial to its end. The dispatcher decides what becomes of its operations. */
final class Link {
  /** A machine that does not accept a connection within this time counts as unreachable. */
  static final int DIAL_MS = 3000;
  /** How long the node may take to close its side after this side was closed. */
  private static final int CLOSE_MS = 1000;
  /** How often a draining connection checks whether a call still needs one of its late replies. */
  private static final int DRAIN_CHECK_MS = 100;
  /** The connection is closed when the node owes so many replies for which no caller waits any more. */
  private static final int ABANDONED_MAX = 32_768;
  /**
   * The repeat of a plain write takes a round, so it counts for this much more in the send window. Thousands of rounds
   * at once would keep a starved node from answering its peers.
   */
  private static final int REPEAT_BYTES = 8192;

  /** The creator of a connection, which is notified when its state changes. */
  interface Owner {
    default void onReady(Link link) {}

    /** The link takes no more requests. */
    default void onDraining(Link link) {}

    void onClosed(Link link, MemDbException error);
  }

  private enum State { DIALING, READY, DRAINING, CLOSED }

  /** A reply that the node owes. The operation is null once its caller has given up. */
  private static final class Owed {
    Operation<?> operation;
    /** Takes the reply in place of the operation; may be null. */
    LateReply late;
    final long cost;

    Owed(Operation<?> operation, long cost) {
      this.operation = operation;
      this.cost = cost;
    }
  }

  final Address address;
  /** Unsent operations that wait for capacity on this connection. */
  final OperationList queue = new OperationList();
  final SendWindow window = new SendWindow();
  final Heartbeat.Pulse pulse = new Heartbeat.Pulse();
  final SilenceWatch.Pulse silence = new SilenceWatch.Pulse();
  Owner owner;
  /** Null until the connection is ready. */
  Handshake.Peer peer;
  /** How many reads have brought bytes. While the number stays the same, the node is silent. */
  long chunks;
  /** The node said nothing while an answer was due. The next bytes clear this. */
  boolean isSilent;
  /** Whether the node has lately said that it cannot serve. Other replicas are tried first. */
  boolean isUnavailable;
  /** Requests wait for the answer to a ping, since the connection may have ended while the program stood. */
  boolean isInDoubt;
  double readyAtMs;
  /** The shortest round trip that was seen, of the handshake or a probe. */
  double roundTripMs;

  private final Engine engine;
  private final Transport transport;
  /** By correlation id, in the order of sending. An id is not used again before its reply has come. */
  private final Map<Integer, Owed> owed = new LinkedHashMap<>();
  private final Loop.Timer dialTimer;
  private final Loop.Timer closeTimer;
  private final Loop.Timer drainTimer;
  /** Runs while sending is paused because the node is overloaded. */
  private final Loop.Timer restTimer;
  private State state = State.DIALING;
  private boolean isReached;
  private int lastCorrelation;
  /** Requests whose callers wait; {@code held} counts the long polls of watches among them. */
  private int inFlight;
  private int held;
  /** How often the node refused a request as overloaded since its last success. */
  private int refusals;
  /** The error in the node's goodbye frame. */
  private MemDbException goodbye;

  /** Dials at once. */
  Link(Engine engine, Address address, Owner owner) {
    this.engine = engine;
    this.address = address;
    this.owner = owner;
    dialTimer = engine.loop.timer(this::giveUpDialing);
    closeTimer = engine.loop.timer(this::hangUp);
    drainTimer = engine.loop.timer(this::endWhenIdle);
    restTimer = engine.loop.timer(() -> engine.dispatcher.operations.pump(this));
    transport = new Transport(engine, this, address);
    engine.links.add(this);
    dialTimer.after(DIAL_MS);
    transport.start();
  }

  boolean isReady() {
    return state == State.READY;
  }

  boolean isAvoided() {
    return isSilent || isUnavailable;
  }

  /** The number of the node, or its address before that is known; for errors. */
  String node() {
    return peer == null || peer.number() == 0 ? address.toString() : Integer.toString(peer.number());
  }

  /** Whether a request can be sent now. */
  boolean hasRoom() {
    return takesPing() && !isInDoubt && !restTimer.isSet() && window.hasRoom();
  }

  /** Unlike other requests, a ping is also sent to an overloaded node. */
  boolean takesPing() {
    return state == State.READY && inFlight - held < engine.settings.maxInFlight();
  }

  /** Whether no request is queued or awaited, apart from the long polls of watches. */
  boolean isIdle() {
    return inFlight == held && queue.size() == 0;
  }

  /** Whether a request awaits its reply that could not be sent again. */
  boolean hasOpenWrite() {
    return awaited().stream().anyMatch(operation -> operation.kind.acts() && operation.window == 0);
  }

  boolean hasLongPoll() {
    return held != 0;
  }

  /** The operations that await their replies, in the order of sending. */
  List<Operation<?>> awaited() {
    List<Operation<?>> operations = new ArrayList<>();
    for (Owed reply : owed.values()) {
      if (reply.operation != null) operations.add(reply.operation);
    }
    return operations;
  }

  /** When the oldest request of a call was sent that expects a prompt reply; infinite if there is none. */
  double oldestSentAtMs() {
    if (inFlight == held) return Double.POSITIVE_INFINITY;
    for (Owed reply : owed.values()) {
      Request.Kind kind = reply.operation == null ? Request.Kind.OWN : reply.operation.kind;
      if (kind != Request.Kind.OWN && kind != Request.Kind.HELD) return reply.operation.sentAtMs;
    }
    return Double.POSITIVE_INFINITY;
  }

  /** The highest figure among the requests that await their replies. */
  double mostOf(ToDoubleFunction<Operation<?>> figure) {
    return awaited().stream().mapToDouble(figure).max().orElse(0);
  }

  long pushedBytes() {
    return transport.pushedBytes();
  }

  /** From here on the operation counts as sent, although the writing thread may not have taken it yet. */
  void send(Operation<?> operation) {
    Request<?> request = operation.request;
    boolean isHeld = operation.kind == Request.Kind.HELD;
    int bytes = Wire.HEADER_BYTES + request.body().length;
    // 0 is the correlation id of the handshake and of goodbye.
    do {
      lastCorrelation++;
    } while (lastCorrelation == 0 || owed.containsKey(lastCorrelation));
    int weight = operation.earlierAttempts() == null ? bytes : bytes + REPEAT_BYTES;
    owed.put(lastCorrelation, new Owed(operation, isHeld ? 0 : window.onRequest(weight, !operation.isWrite())));
    inFlight++;
    if (isHeld) held++;
    operation.state = Operation.State.SENT;
    operation.correlation = lastCorrelation;
    operation.heardAt = chunks;
    // At least 1, since 0 would mean that the request has no deadline.
    long deadlineMs = Math.max(1, Math.round(operation.deadlineMs - engine.loop.nowMs()));
    Session session = engine.session;
    byte[] body = request.body();
    operation.sentAtMs = engine.loop.nowMs();
    operation.sentAtCounter = session.counter;
    operation.sentBytes = bytes;
    if (operation.window != 0) {
      operation.terms = operation.termsOfWrite(session.counter);
      operation.sentAtWallMs = engine.loop.wallMs();
    }
    transport.send(new OutgoingFrame(
        request.opcode(), 0, lastCorrelation, deadlineMs, session.counter, session.epoch, body, operation.terms));
    if (engine.dispatcher.routes != null && operation.kind != Request.Kind.OWN) engine.dispatcher.silence.watch(this);
  }

  /** Shrinks the window after an overloaded refusal. If no other request is in flight, sending also pauses. */
  void onOverloaded() {
    window.onOverloaded(inFlight - held);
    if (inFlight == held && !restTimer.isSet()) restTimer.after(Retry.backoffMs(refusals++));
  }

  /** The caller does not wait for the reply any more. */
  void abandon(Operation<?> operation) {
    abandon(operation, null);
  }

  /** Unless {@code late} is null, it takes the reply. */
  void abandon(Operation<?> operation, LateReply late) {
    Owed reply = owed.get(operation.correlation);
    reply.operation = null;
    reply.late = late;
    release(operation);
    if (owed.size() - inFlight >= ABANDONED_MAX) {
      String why = ABANDONED_MAX + " requests were never answered";
      engine.loop.soon(() -> destroy(Failures.connectionLost(address, why, null)));
    }
    endWhenIdle();
  }

  /** Takes no more requests, waits for the pending replies, then closes. Closes at once if it is not ready yet. */
  void drain() {
    if (state == State.DIALING) hangUp();
    if (state != State.READY) return;
    state = State.DRAINING;
    owner.onDraining(this);
    endWhenIdle();
  }

  /** Closes at once. The operations are handed back now, and {@code owner} is notified at the end of the step. */
  void destroy(MemDbException error) {
    if (state == State.CLOSED) return;
    state = State.CLOSED;
    dialTimer.stop();
    closeTimer.stop();
    drainTimer.stop();
    restTimer.stop();
    engine.loop.afterwards(transport::destroy);
    engine.loop.soon(() -> {
      engine.onLinkEnded(this);
      owner.onClosed(this, goodbye == null ? error : goodbye);
    });
    owner.onDraining(this);
    List<Operation<?>> sent = awaited();
    for (Owed reply : owed.values()) {
      if (reply.late != null) reply.late.onLost();
    }
    owed.clear();
    engine.dispatcher.onConnectionLost(this, sent, error);
  }

  /** The machine has accepted the connection. */
  void onReached() {
    if (state != State.DIALING) return;
    isReached = true;
    dialTimer.after(engine.patience.with(address));
  }

  void onReady(Handshake.Peer proved) {
    if (state != State.DIALING) return;
    // The handshake lets a node without a cluster pass, but that node may join any cluster while this link lives.
    if (!engine.clusterId.equals(Handshake.NO_CLUSTER) && !engine.clusterId.equals(proved.clusterId())) {
      destroy(Failures.noMember(address));
      return;
    }
    if (!proved.isDiskless()) engine.isPinned = true;
    peer = proved;
    state = State.READY;
    readyAtMs = engine.loop.nowMs();
    dialTimer.stop();
    engine.patience.reset(address);
    owner.onReady(this);
  }

  /** The node has proved that it is of another cluster. The first half of a diskless cluster's id is its name. */
  void onStranger(Handshake.Peer stranger) {
    boolean isNamesake = stranger.clusterId().getMostSignificantBits() == engine.clusterId.getMostSignificantBits();
    if (state != State.DIALING || engine.isPinned || !stranger.isDiskless() || !isNamesake) return;
    destroy(Failures.successor(address));
    engine.loop.soon(() -> engine.connections.onSuccessor(address, stranger.clusterId()));
  }

  void onData(FrameInput input) {
    chunks++;
    isSilent = false;
    try {
      for (Frame frame; state != State.CLOSED && (frame = input.next()) != null; ) onFrame(frame);
    } catch (MalformedException malformed) {
      destroy(notUnderstood(malformed));
    }
    engine.dispatcher.operations.pump(this);
    endWhenIdle();
  }

  /** A thread of the transport has ended. */
  void onBroken(MemDbException error) {
    destroy(goodbye == null ? error : goodbye);
  }

  MemDbException notUnderstood(MalformedException malformed) {
    String message = address + " sent what is no MemDB reply: " + malformed.getMessage() + ".";
    return Failures.at(address, ErrorCode.CONNECTION_LOST, message, malformed);
  }

  private void onFrame(Frame frame) {
    // Only after the handshake: a stranger's counter could make every node refuse this client as too far ahead.
    engine.session.observe(frame.counter());
    if (frame.opcode() == Wire.GOODBYE) {
      if (goodbye == null && frame.has(Wire.FLAG_ERROR)) goodbye = frame.body().error();
      drain();
      return;
    }
    Owed reply = owed.get(frame.correlation());
    if (reply == null) throw new MalformedException("a reply that matches no request");
    if (reply.late != null) reply.late.onReply(frame, refusalIn(frame));
    if (reply.operation == null) settle(frame, reply);
    else onReply(frame, reply, reply.operation);
  }

  /** The operation stays in {@code owed} until its reply is parsed, so a malformed reply fails it as lost. */
  private <T> void onReply(Frame frame, Owed reply, Operation<T> operation) {
    if (frame.opcode() != operation.request.opcode() || !frame.has(Wire.FLAG_REPLY)) {
      throw new MalformedException("a reply of another kind than the request");
    }
    if (frame.has(Wire.FLAG_SERIAL)) engine.dispatcher.operations.serialKeys.add(operation.hash, engine.loop.nowMs());
    MemDbException refusal = refusalIn(frame);
    if (refusal != null) {
      settle(frame, reply);
      engine.dispatcher.onRefused(operation, this, refusal);
    } else {
      int bytes = Wire.HEADER_BYTES + frame.body().remaining();
      operation.beforeAnswer(frame);
      T answer = operation.request.reader().apply(frame);
      settle(frame, reply);
      refusals = 0;
      if (!operation.isWrite() && operation.kind != Request.Kind.HELD) window.onRead(bytes);
      operation.onAnswer(answer, this);
    }
    // The reply to a request for the topology brings the newer epoch itself.
    if (frame.epoch() > engine.session.epoch && frame.opcode() != Wire.TOPOLOGY) engine.connections.refresh(this);
  }

  /** Null if the request has succeeded. */
  private static MemDbException refusalIn(Frame reply) {
    if (reply.has(Wire.FLAG_ERROR)) return reply.body().error();
    return reply.opcode() == Wire.DELETE && reply.has(Wire.FLAG_ABSENT) ? LockRequests.keyHoldsLock() : null;
  }

  private void settle(Frame frame, Owed reply) {
    owed.remove(frame.correlation());
    window.onAnswer(reply.cost, queue.size() > 0);
    if (reply.operation != null) release(reply.operation);
  }

  private void release(Operation<?> operation) {
    inFlight--;
    if (operation.kind == Request.Kind.HELD) held--;
  }

  private void endWhenIdle() {
    if (state != State.DRAINING || inFlight > 0 || closeTimer.isSet()) return;
    if (owed.values().stream().anyMatch(reply -> reply.late != null && reply.late.isAwaited())) {
      // The write may end at another node, and this connection may never hear anything again.
      drainTimer.after(DRAIN_CHECK_MS);
      return;
    }
    transport.end();
    closeTimer.after(CLOSE_MS);
  }

  void hangUp() {
    destroy(Failures.connectionLost(address, "it was closed", null));
  }

  private void giveUpDialing() {
    int waitedMs = isReached ? engine.patience.with(address) : DIAL_MS;
    if (isReached) engine.patience.grow(address);
    destroy(Failures.at(address, ErrorCode.UNAVAILABLE, address + " did not answer within " + waitedMs + " ms.", null));
  }
}
