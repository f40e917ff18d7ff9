package memdb.client;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;

/**
 * Some keys of a batch. Routing scatters them into new operations: each key goes to the connection of its replica, and
 * as many go together as one frame may carry. A key that must wait, is repeated or fits no frame becomes a request
 * of its own.
 */
final class BatchOperation extends Operation<List<BatchRequests.Answer>> {
  /** Bytes that a frame has for items. Consistency and count take 4 bytes, an expiry 8. */
  private static final int ITEMS_BYTES_MAX = Wire.FRAME_BYTES_FLOOR - Wire.HEADER_BYTES - 4 - 8 - Terms.BYTES_MAX;
  /** Bytes of the length fields before an item of setMany. An item of getMany needs fewer. */
  private static final int ITEM_FIXED_BYTES = 8;

  /** Keys that are gathered for one frame. */
  private static final class Group {
    List<Batch.Item> items = new ArrayList<>();
    int bytes;

    boolean hasRoomFor(int itemBytes) {
      return bytes + itemBytes <= ITEMS_BYTES_MAX && items.size() < Wire.BATCH_ITEMS_MAX;
    }
  }

  private final Batch<?> batch;
  /** The keys that have no result yet. */
  private List<Batch.Item> items;

  BatchOperation(Batch<?> batch, long timeoutMs, List<Batch.Item> items) {
    super(batch.engine, batch.isWrite ? Request.Kind.WRITE : Request.Kind.READ, timeoutMs);
    this.batch = batch;
    this.items = items;
    batch.add(this);
  }

  @Override
  int batchedWrites() {
    return isWrite() ? items.size() : 0;
  }

  @Override
  void route(Routes routes) {
    Map<Link, Group> groups = new LinkedHashMap<>();
    for (Batch.Item item : items) {
      Place place = placeOf(item, routes.hashOf(item.key, false));
      int bytes = ITEM_FIXED_BYTES + item.key.length + (item.value == null ? 0 : item.value.length);
      boolean isUsual = !place.isInDoubt && !place.isPassed;
      Link chosen = isUsual && bytes <= ITEMS_BYTES_MAX ? routes.pick(place.line.hash, skip()) : null;
      Link to = chosen == null ? null : operations.order.admit(place, chosen);
      if (to == null) {
        // The frames so far may have an earlier call on this key.
        if (!place.isFirst() && place.earlier.link != null) groups.forEach(this::send);
        engine.dispatcher.dispatch(singleOut(item));
        continue;
      }
      Group group = groups.computeIfAbsent(to, absent -> new Group());
      if (!group.hasRoomFor(bytes)) send(to, group);
      operations.order.depart(place, to, 0);
      group.items.add(item);
      group.bytes += bytes;
    }
    groups.forEach(this::send);
    operations.retire(this);
  }

  private Place placeOf(Batch.Item item, int hashOfKey) {
    if (item.place != null && item.place.line != null) return item.place;
    item.place = isWrite()
        ? operations.enterWrite(item.key, hashOfKey, batch.consistency.level)
        : operations.order.enter(Place.Kind.READ, hashOfKey);
    return item.place;
  }

  /** Keys that were refused and may be tried again stay in this operation. */
  @Override
  void onAnswer(List<BatchRequests.Answer> answers, Link from) {
    List<Batch.Item> again = new ArrayList<>();
    List<Batch.Item> alone = new ArrayList<>();
    MemDbException refusal = null;
    for (int at = 0; at < answers.size(); at++) {
      Batch.Item item = items.get(at);
      MemDbException error = answers.get(at).error();
      Stamp stamp = answers.get(at).stamp();
      if (error == null ? isOutOfOrder(item.place, stamp) : error.code() == ErrorCode.BATCH_TOO_LARGE) {
        alone.add(item);
      } else if (error == null) {
        operations.endPlace(item.place, null);
        batch.succeedItem(item, answers.get(at).value());
      } else if (Retry.mayRepeat(this, error)) {
        if (refusal == null || refusal.outcome() != Outcome.UNKNOWN) refusal = error;
        again.add(item);
      } else {
        fail(item, error);
      }
    }
    items = again;
    sendSingly(alone);
    if (refusal == null) operations.retire(this);
    else engine.dispatcher.onRefused(this, from, refusal);
  }

  /** Whether a key must be read again, to keep the order of the calls. */
  private static boolean isOutOfOrder(Place place, Stamp stamp) {
    return place.isOverlappingRead() && (place.isEarly() || place.judge(ReadVersion.of(stamp)) != Place.Turn.COUNTS);
  }

  @Override
  boolean overcomes(MemDbException refusal) {
    if (refusal.code() != ErrorCode.BATCH_TOO_LARGE && refusal.code() != ErrorCode.FRAME_TOO_LARGE) return false;
    if (isWrite()) onTried(refusal);
    sendSingly(items);
    operations.retire(this);
    return true;
  }

  @Override
  void report(MemDbException error) {
    for (Batch.Item item : items) fail(item, error);
  }

  @Override
  List<Place> places() {
    return items.stream().map(item -> item.place).filter(Objects::nonNull).toList();
  }

  /** No key of a frame is a repeat. */
  @Override
  Terms termsOfWrite(long counter) {
    return new Terms(counter + window, 0, Terms.NONE, 0, 0);
  }

  private void fail(Batch.Item item, MemDbException given) {
    MemDbException error = item.place != null && item.place.isInDoubt ? Failures.repeatFailed(given) : given;
    operations.endPlace(item.place, error);
    batch.failItem(item, error);
  }

  /** Sends these keys of an answered frame again, each by itself. */
  private void sendSingly(List<Batch.Item> some) {
    for (Batch.Item item : some) operations.order.comeBack(item.place);
    for (Batch.Item item : some) engine.dispatcher.dispatch(singleOut(item));
  }

  private Operation<?> singleOut(Batch.Item item) {
    int level = batch.consistency.level;
    return switch (batch.verb) {
      case GET -> singleOut(item, KeyRequests.getBytes(level, item.key), (Optional<byte[]> value) -> value.orElse(null));
      case SET -> singleOut(item, KeyRequests.set(level, item.key, item.value, batch.expiry), done -> null);
      case DELETE -> singleOut(item, KeyRequests.delete(level, item.key), done -> null);
    };
  }

  private <T> Operation<T> singleOut(Batch.Item item, Request<T> alone, Function<T, byte[]> valueOf) {
    Receiver<T> receiver = new Receiver<>() {
      @Override
      public void succeed(T answer) {
        batch.succeedItem(item, valueOf.apply(answer));
      }

      @Override
      public void fail(MemDbException error) {
        batch.failItem(item, error);
      }
    };
    SingleOperation<T> single = new SingleOperation<>(engine, alone, timeoutMs, receiver, false);
    single.place = item.place;
    single.continueFrom(this);
    batch.add(single);
    return single;
  }

  private void send(Link to, Group group) {
    if (group.items.isEmpty()) return;
    BatchOperation frame = new BatchOperation(batch, timeoutMs, group.items);
    frame.continueFrom(this);
    frame.hash = group.items.get(0).place.line.hash;
    frame.request = frame.encode();
    group.items = new ArrayList<>();
    group.bytes = 0;
    operations.sendOrQueue(frame, to);
  }

  private Request<List<BatchRequests.Answer>> encode() {
    int level = batch.consistency.level;
    List<byte[]> keys = items.stream().map(item -> item.key).toList();
    if (!isWrite()) return BatchRequests.getMany(level, keys);
    if (batch.verb == Batch.Verb.DELETE) return BatchRequests.deleteMany(level, keys);
    return BatchRequests.setMany(level, keys, items.stream().map(item -> item.value).toList(), batch.expiry);
  }
}
