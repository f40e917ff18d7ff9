package memdb.client;

import java.util.ArrayList;
import java.util.List;

/** The queues of waiting operations, and the cleanup when one ends. The dispatcher decides on routes and retries. */
final class Operations {
  /** Delay before an operation is refused because the queue is too long. */
  private static final int TURNED_AWAY_MS = 4;

  final WriteOrder order = new WriteOrder();
  final OpenReads openReads = new OpenReads();
  final SharedReads sharedReads = new SharedReads();
  /** Operations that wait until a node is connected. */
  final OperationList parked = new OperationList();
  private final Loop loop;
  private final int maxQueued;
  private int queued;

  Operations(Loop loop, int maxQueued) {
    this.loop = loop;
    this.maxQueued = maxQueued;
  }

  /** Operations that wait for a connection, or for capacity on one. */
  int queued() {
    return queued;
  }

  void sendOrQueue(Operation<?> operation, Link link) {
    operation.link = link;
    if (endLateRetry(operation)) return;
    if (operation.isUrgent ? link.isReady() : link.hasRoom() && link.queue.size() == 0) link.send(operation);
    else awaitRoom(operation, link);
  }

  /** Sends the link's queued operations while it has capacity. */
  void pump(Link link) {
    while (link.queue.size() > 0 && link.hasRoom()) {
      Operation<?> operation = link.queue.first();
      leaveQueue(operation);
      if (endLateRetry(operation)) continue;
      link.window.onBegun(loop.nowMs());
      link.send(operation);
    }
  }

  /** No node is connected. The operation waits for one until its deadline. */
  void park(Operation<?> operation) {
    // It may have to fail, but not at once: a caller that repeats it would monopolize the lock.
    operation.timer.at(Math.min(operation.deadlineMs, loop.nowMs() + TURNED_AWAY_MS));
    enqueue(operation, parked, false);
  }

  /** Empties a queue. */
  List<Operation<?>> takeAll(OperationList list) {
    List<Operation<?>> taken = new ArrayList<>(list.size());
    while (list.size() > 0) {
      taken.add(list.first());
      leaveQueue(list.first());
    }
    return taken;
  }

  void leaveQueue(Operation<?> operation) {
    if (operation.list == null) return;
    operation.list.remove(operation);
    queued--;
  }

  /** Takes an operation off the connection that it was sent on, or waits for. */
  void unbind(Operation<?> operation) {
    if (operation.link == null) return;
    operation.link = null;
    operation.heardAtCheck = -1;
    operation.leaveOrder();
  }

  void fail(Operation<?> operation, MemDbException error) {
    retire(operation);
    operation.report(error);
  }

  /** The end of an operation: it was answered, or other operations took its work over. */
  void retire(Operation<?> operation) {
    leaveQueue(operation);
    unbind(operation);
    operation.timer.stop();
    operation.onRetired();
  }

  /** Fails a refused write with its refusal if a queue or a late timer has held it too long. Returns whether it did. */
  private boolean endLateRetry(Operation<?> operation) {
    if (operation.attempts == 0 || !operation.kind.acts() || !Retry.isTooLate(operation, loop.nowMs())) return false;
    fail(operation, Failures.gaveUp(operation.lastError, operation.attempts, operation.timeoutMs));
    return true;
  }

  /**
   * Queues an operation if it can likely be sent within half of its timeout, and refuses it otherwise. The refusal is
   * delayed, since a caller that retries at once would monopolize the lock. The queue may shrink meanwhile.
   */
  private void awaitRoom(Operation<?> operation, Link link) {
    int waiting = link.queue.size();
    if (waiting == 0) link.window.onQueue();
    boolean isCrowded = link.window.waitMs(waiting) > operation.timeoutMs / 2.0;
    if (operation.attempts > 0 || !operation.kind.isPlain() || !isCrowded) {
      enqueue(operation, link.queue, operation.attempts > 0);
    } else if (operation.lastError != null) {
      fail(operation, operation.lastError);
    } else {
      unbind(operation);
      operation.lastError = Failures.crowded(link.node(), waiting);
      operation.state = Operation.State.BACKING_OFF;
      operation.timer.after(TURNED_AWAY_MS);
    }
  }

  private void enqueue(Operation<?> operation, OperationList list, boolean isFirst) {
    if (queued >= maxQueued) {
      fail(operation, Failures.queueFull(maxQueued));
      return;
    }
    operation.state = Operation.State.QUEUED;
    queued++;
    if (isFirst) list.addFirst(operation);
    else list.addLast(operation);
  }
}
