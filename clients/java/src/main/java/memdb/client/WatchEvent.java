package memdb.client;

import java.util.Optional;

/** One event of a {@link Watch}. */
public final class WatchEvent {
  /** The kinds of events. */
  public enum Kind {
    /** The key holds this value now or, with {@link Option#collections}, a collection. */
    PUT,
    /** The key does not exist now. */
    DELETE,
    /** Changes may have been missed. A put of every key that exists follows. */
    GAP,
    /** The listing after a gap is complete. A key that was not named since the gap does not exist. */
    SYNCED,
    /** Without {@link Option#collections}: the key holds a collection now, and so has no value. */
    COLLECTION
  }

  private final Kind kind;
  private final byte[] key;
  private final Version version;
  private final String collection;
  private final String token;
  private boolean isWhole;

  /** Key and version are null for a gap and for synced. */
  WatchEvent(Kind kind, byte[] key, Version version, String collection, String token) {
    this.kind = kind;
    this.key = key;
    this.version = version;
    this.collection = collection;
    this.token = token;
  }

  /** {@return the kind of this event} */
  public Kind kind() {
    return kind;
  }

  /** {@return the token to pass to {@link Option#from}, to resume after this event} */
  public String token() {
    return token;
  }

  /** {@return in a space, whether all events up to this one are a state that the space had} It is false in the main store. */
  public boolean isWhole() {
    return isWhole;
  }

  /** {@return the key of a put or a delete as text} Other events throw {@link IllegalStateException}. */
  public String key() {
    return Arguments.text(keyBytes());
  }

  /** {@return the key of a put or a delete} Other events throw {@link IllegalStateException}. */
  public byte[] keyBytes() {
    return part(key, "key");
  }

  /**
   * {@return the type of the collection that the key holds: "hash", "set", "zset", "list", "stream" or
   * "space", or "database" for an atomic one} Such an event has no value. It is empty for all other events.
   */
  public Optional<String> collection() {
    return Optional.ofNullable(collection);
  }

  /** {@return the value of a put as text} Other events throw {@link IllegalStateException}. */
  public String value() {
    return Arguments.text(bytes());
  }

  /** {@return the value of a put} Other events throw {@link IllegalStateException}. */
  public byte[] bytes() {
    if (collection != null) {
      throw new IllegalStateException("The key holds a " + collection + ", not a value: look at collection() first.");
    }
    return part(version == null ? null : version.content, "value");
  }

  /**
   * {@return value, stamp and expiry of a put or a delete} A delete has an expiry if the watch saw the value
   * expire. Other events throw {@link IllegalStateException}.
   */
  public Version version() {
    return part(version, "version");
  }

  /** Shows the kind, and key and version where there are any. */
  @Override
  public String toString() {
    if (collection != null) return kind + " " + key() + " " + collection + " at " + version.stamp();
    return key == null ? kind.toString() : kind + " " + key() + " " + version;
  }

  WatchEvent without(KeyPrefix prefix) {
    return new WatchEvent(kind, prefix.shown(key), version, collection, token);
  }

  WatchEvent asWhole(String newer) {
    WatchEvent event = withToken(newer);
    event.isWhole = true;
    return event;
  }

  WatchEvent withToken(String newer) {
    return new WatchEvent(kind, key, version, collection, newer);
  }

  private <T> T part(T part, String name) {
    if (part == null) {
      throw new IllegalStateException("A " + kind + " event has no " + name + ": look at kind() first.");
    }
    return part;
  }
}
