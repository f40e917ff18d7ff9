package memdb.client;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Some keys of a batch. Routing scatters them into new operations: each key goes to the connection of its replica, and
 * as many go together as one frame may carry.
 */
final class BatchOperation extends Operation<List<BatchRequests.Answer>> {
  /** Bytes that a frame has for items. Consistency and count take 4 bytes, an expiry 8. */
  private static final int ITEMS_BYTES_MAX = Wire.FRAME_BYTES_FLOOR - Wire.HEADER_BYTES - 4 - 8;
  /** Bytes of the length fields before an item of setMany. An item of getMany needs fewer. */
  private static final int ITEM_FIXED_BYTES = 8;

  /** Keys that are gathered for one frame. */
  private static final class Group {
    final List<Batch.Item> items = new ArrayList<>();
    int bytes;

    boolean hasRoomFor(int itemBytes) {
      return bytes + itemBytes <= ITEMS_BYTES_MAX && items.size() < Wire.BATCH_ITEMS_MAX;
    }
  }

  private final Batch<?> batch;
  private final Set<Batch.Item> takenOut = new HashSet<>();
  /** The keys that have no result yet. */
  private List<Batch.Item> items;
  /** The keys go one at a time, since their values do not fit into one frame. */
  private boolean isAlone;

  BatchOperation(Batch<?> batch, long timeoutMs, List<Batch.Item> items, boolean isAlone) {
    super(batch.engine, batch.isWrite ? Request.Kind.WRITE : Request.Kind.READ, timeoutMs);
    this.batch = batch;
    this.items = items;
    this.isAlone = isAlone;
    batch.operations.add(this);
  }

  @Override
  void route(Routes routes) {
    Map<Link, Group> groups = new LinkedHashMap<>();
    List<Batch.Item> unrouted = new ArrayList<>();
    for (Batch.Item item : items) {
      item.hash = routes.hashOf(item.key, false);
      operations.sharedReads.recall(item.hash, routes);
      if (isWrite()) operations.openReads.readBeforeWrite(item.hash);
      if (isWrite() && item.sequence == 0) item.sequence = operations.order.begin(item.hash);
      else if (isWrite() && lastError != null && !operations.order.isLast(item.hash, item.sequence)) {
        batch.failItem(item, lastError);
        continue;
      }
      Link found = isWrite()
          ? operations.order.bind(item.hash, routes, attempts)
          : operations.order.linkForRead(item.hash, routes, attempts);
      if (found == null) unrouted.add(item);
      else gather(item, found, groups);
    }
    groups.forEach((to, group) -> send(to, group));
    if (!unrouted.isEmpty()) operations.park(fork(unrouted, isAlone));
    operations.retire(this);
  }

  /** Keys that were refused and may be tried again stay in this operation. */
  @Override
  void onAnswer(List<BatchRequests.Answer> answers, Link from) {
    List<Batch.Item> again = new ArrayList<>();
    List<Batch.Item> alone = new ArrayList<>();
    MemDbException refusal = null;
    List<Batch.Item> asked = items;
    operations.unbind(this);
    for (int at = 0; at < answers.size(); at++) {
      Batch.Item item = asked.get(at);
      if (takenOut.contains(item)) continue;
      MemDbException error = answers.get(at).error();
      if (error == null) batch.succeedItem(item, answers.get(at).value());
      else if (error.code() == ErrorCode.BATCH_TOO_LARGE && !isAlone) alone.add(item);
      else if (!Retry.mayRepeat(kind, error)) batch.failItem(item, error);
      else {
        refusal = error;
        again.add(item);
      }
    }
    items = again;
    if (!alone.isEmpty()) engine.dispatcher.dispatch(fork(alone, true));
    if (refusal == null) operations.retire(this);
    else engine.dispatcher.onRefused(this, from, refusal);
  }

  @Override
  boolean overcomes(MemDbException refusal) {
    boolean isTooLarge = refusal.code() == ErrorCode.BATCH_TOO_LARGE || refusal.code() == ErrorCode.FRAME_TOO_LARGE;
    if (isAlone || !isTooLarge) return false;
    operations.unbind(this);
    isAlone = true;
    engine.dispatcher.dispatch(this);
    return true;
  }

  @Override
  void report(MemDbException error) {
    for (Batch.Item item : items) batch.failItem(item, error);
  }

  @Override
  boolean hasWriteToItsKeys() {
    return items.stream().anyMatch(item -> operations.order.hasWriteUnderWay(item.hash));
  }

  @Override
  void leaveOrder() {
    if (isWrite()) items.forEach(item -> operations.order.unbind(item.hash));
    else items.forEach(item -> operations.sharedReads.leaveUsual(item.hash));
    if (!isWrite() && !isAlone) operations.openReads.remove(this);
    if (!takenOut.isEmpty()) items = items.stream().filter(item -> !takenOut.contains(item)).toList();
  }

  List<Batch.Item> items() {
    return items;
  }

  /** Reads a key with a request of its own, on the same connection. This frame's answer for it will not count. */
  void readAlone(Batch.Item item) {
    takenOut.add(item);
    send(link, List.of(item), true);
  }

  @Override
  void onRetired() {
    batch.operations.remove(this);
  }

  private void gather(Batch.Item item, Link to, Map<Link, Group> groups) {
    int bytes = ITEM_FIXED_BYTES + item.key.length + (isWrite() ? item.value.length : 0);
    Group group = groups.get(to);
    if (group != null && (isAlone || !group.hasRoomFor(bytes))) {
      send(to, group);
      group = null;
    }
    if (group == null) {
      group = new Group();
      groups.put(to, group);
    }
    group.items.add(item);
    group.bytes += bytes;
  }

  private void send(Link to, Group group) {
    send(to, group.items, isAlone || group.bytes > ITEMS_BYTES_MAX);
  }

  private void send(Link to, List<Batch.Item> some, boolean goAlone) {
    BatchOperation part = fork(some, goAlone);
    part.request = part.encode();
    if (isWrite()) operations.sharedReads.noteWrite(batch.consistency.level);
    else some.forEach(item -> operations.sharedReads.enterUsual(item.hash));
    if (!isWrite() && !goAlone) operations.openReads.add(part);
    operations.sendOrQueue(part, to);
  }

  private Request<List<BatchRequests.Answer>> encode() {
    int level = batch.consistency.level;
    if (isAlone) {
      Batch.Item item = items.get(0);
      return isWrite()
          ? BatchRequests.setAlone(level, item.key, item.value, batch.expiry)
          : BatchRequests.getAlone(level, item.key);
    }
    List<byte[]> keys = items.stream().map(item -> item.key).toList();
    if (!isWrite()) return BatchRequests.getMany(level, keys);
    return BatchRequests.setMany(level, keys, items.stream().map(item -> item.value).toList(), batch.expiry);
  }

  /** A new operation for some keys, with this one's deadline and earlier attempts. */
  private BatchOperation fork(List<Batch.Item> some, boolean goAlone) {
    BatchOperation fork = new BatchOperation(batch, timeoutMs, some, goAlone);
    fork.deadlineMs = deadlineMs;
    fork.attempts = attempts;
    fork.leftLink = leftLink;
    fork.lastError = lastError;
    fork.follow();
    return fork;
  }
}
