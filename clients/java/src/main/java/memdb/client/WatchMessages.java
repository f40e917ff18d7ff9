package memdb.client;

import java.util.ArrayList;
import java.util.List;

/** The bytes of a watch's request and of its reply (protocol/PROTOCOL.md#watch). */
final class WatchMessages {
  /** {@code due} are keys whose values should have expired. The node reports them, changed or not. */
  record Ask(boolean isCounters, boolean isFromNow, byte[] prefix, byte[] token, List<byte[]> due, long waitMs) {}

  /** {@code collection} is the type of the collection that the key holds, or null. Its version has no content. */
  record Entry(byte[] key, Version version, String collection) {}

  /** {@code nowMs} is the node's current time, which it uses for expiry. */
  record Reply(boolean isGap, boolean isListing, long nowMs, byte[] token, List<Entry> entries) {}

  /** The types of collections, by their numbers. */
  static final String[] COLLECTIONS = {null, "hash", "set", "zset", "list", "stream", "database"};

  private WatchMessages() {}

  /** The name of a type; null for 0. A space has the number of a database, under a key that is none. */
  static String collectionOf(int type, boolean isOfAtomicDatabase) {
    return "database".equals(COLLECTIONS[type]) && !isOfAtomicDatabase ? "space" : COLLECTIONS[type];
  }

  static Request<Reply> request(Ask ask, int partition) {
    int length = 12 + ask.prefix().length + ask.token().length;
    for (byte[] key : ask.due()) length += 2 + key.length;
    BodyWriter body = new BodyWriter(length)
        .u8(ask.isCounters() ? 1 : 0).u8(ask.isFromNow() ? 1 : 0)
        .u16(ask.prefix().length).u16(ask.token().length).u16(ask.due().size()).u32(ask.waitMs())
        .bytes(ask.prefix()).bytes(ask.token());
    for (byte[] key : ask.due()) body.u16(key.length).bytes(key);
    Request.Target target = Request.Target.partition(partition);
    return new Request<>(Wire.WATCH, Request.Kind.HELD, body.finish(), target, WatchMessages::reply);
  }

  private static Reply reply(Frame frame) {
    BodyReader body = frame.body();
    boolean isGap = body.flag();
    boolean isListing = body.flag();
    int tokenBytes = body.u16();
    long nowMs = body.u53();
    byte[] token = body.bytes(tokenBytes);
    List<Entry> entries = new ArrayList<>();
    while (body.remaining() > 0) {
      boolean hasValue = body.flag();
      int type = body.u8();
      if (type >= (hasValue ? 1 : COLLECTIONS.length)) throw new MalformedException("a collection of type " + type);
      int keyBytes = body.u16();
      long valueBytes = body.u32();
      if (!hasValue && valueBytes != 0) throw new MalformedException("a deletion with a value");
      Stamp stamp = body.stamp();
      long expiresAtMs = body.u53();
      byte[] key = body.bytes(keyBytes);
      Version version = new Version(hasValue ? body.bytes(valueBytes) : null, stamp, expiresAtMs);
      entries.add(new Entry(key, version, collectionOf(type, KeyPrefix.databaseOf(key) > 15)));
    }
    return new Reply(isGap, isListing, nowMs, token, entries);
  }
}
