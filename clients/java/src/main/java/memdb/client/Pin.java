package memdb.client;

import java.util.ArrayList;
import java.util.List;

/** A state of a space that one node keeps for this client (docs/design/changes.md#pins), until it is released or lost. */
final class Pin {
  private static final int RENEWAL_MS = 10_000;
  /** A node ends every pin after five minutes. */
  private static final int RENEWALS_MAX = 30;
  private static final int RELEASE_TIMEOUT_MS = 500;

  private final Root root;
  private final int node;
  private final long id;
  private final Loop.Timer renewal;
  private int renewals;

  private Pin(Root root, int node, long id) {
    this.root = root;
    this.node = node;
    this.id = id;
    renewal = root.engine.loop.timer(this::renew);
    root.engine.loop.run(() -> renewal.after(RENEWAL_MS));
  }

  /** The pin in the reply to {@code memdb.pin} or {@code memdb.hold}; null if the node has given none. */
  static Pin in(Root root, List<Object> reply) {
    return reply.size() == 4 && reply.get(2) instanceof Long node && reply.get(3) instanceof Long id
        ? new Pin(root, node.intValue(), id)
        : null;
  }

  /** A pin gets this share of a request's time before the reader tries another node. */
  static long briefly(long timeoutMs) {
    return (timeoutMs + 3) / 4;
  }

  /** Whether another node might answer the request that a pin has failed with this error. */
  static boolean mayPass(MemDbException error) {
    return error.isRetryable() || error.code() == ErrorCode.SNAPSHOT_LOST;
  }

  Replies query(List<List<byte[]>> commands, long timeoutMs) {
    List<List<byte[]>> all = new ArrayList<>(commands);
    all.add(0, Words.of("memdb.at", id));
    return call(all, timeoutMs).await().withoutFirst();
  }

  void release() {
    root.engine.loop.run(() -> {
      renewal.stop();
      send(Words.of("memdb.at", id, "end"), RELEASE_TIMEOUT_MS);
    });
  }

  private void renew() {
    if (++renewals < RENEWALS_MAX) renewal.after(RENEWAL_MS);
    send(Words.of("memdb.at", id), root.engine.settings.timeoutMs());
  }

  /** If it fails, the reader finds out by itself, or the pin ends by itself. */
  private void send(List<byte[]> command, long timeoutMs) {
    if (!root.engine.isClosing) call(List.of(command), timeoutMs).startInside(replies -> {}, error -> {});
  }

  private Call<Replies> call(List<List<byte[]>> commands, long timeoutMs) {
    return new PlainCall<>(root.engine, root.request(Wire.SPACE_PINNED, Request.Target.node(node), commands), timeoutMs);
  }
}
