package memdb.client;

import java.time.Duration;
import java.time.Instant;

/**
 * An optional last argument of a call: a {@link Consistency}, or the result of a method here. A call refuses an option
 * that does not apply to it with {@link ErrorCode#BAD_REQUEST}.
 *
 * <pre>{@code
 * db.set("session:9", token, Consistency.ALL, Option.ttl(Duration.ofMinutes(30)));
 * }</pre>
 */
public sealed interface Option permits Consistency, NamedOption {
  /**
   * How long the operation may take, retries included: from 1 ms to 24 days. It applies to each page of a scan. A watch
   * fails when no node has answered for this long, and without this option it retries for ever. So does a wait for a
   * lock.
   */
  static Option timeout(Duration timeout) {
    return new NamedOption(NamedOption.Name.TIMEOUT, Arguments.timeoutMs("timeout", timeout), null);
  }

  /** The time to live of the value that is set: from 1 ms to 3650 days. By default the value never expires. */
  static Option ttl(Duration ttl) {
    return new NamedOption(NamedOption.Name.TTL, Arguments.ttlMs(ttl), null);
  }

  /** When the value that is set expires, instead of a {@link #ttl}. If that has passed, it is absent at once. */
  static Option expiresAt(Instant deadline) {
    return new NamedOption(NamedOption.Name.EXPIRES_AT, Arguments.deadlineMs(deadline), null);
  }

  /** How long a lock stays with a holder that has stopped renewing it: 100 ms to 11 days, by default 10 seconds. */
  static Option lease(Duration lease) {
    return new NamedOption(NamedOption.Name.LEASE, Arguments.leaseMs(lease), null);
  }

  /** How many replicas must answer a {@code quorumGet}, from 1 to 7. The default is a majority. */
  static Option replies(int count) {
    return new NamedOption(NamedOption.Name.REPLIES, Arguments.within("replies", count, 1, Wire.REPLICAS_MAX), null);
  }

  /** Every replica must answer a {@code quorumGet}. */
  static Option allReplies() {
    return new NamedOption(NamedOption.Name.REPLIES, Wire.ALL_REPLIES, null);
  }

  /** A watch resumes after the event that had this token. Tokens of the TypeScript client work, too. */
  static Option from(String token) {
    return new NamedOption(NamedOption.Name.FROM, 0, Arguments.given("token", token));
  }

  /**
   * A watch begins now, with {@link WatchEvent.Kind#SYNCED}, and does not list the keys that exist. The call that makes
   * it waits for a node's answer. If none comes within the client's time limit, the watch begins with a gap.
   */
  static Option fromNow() {
    return from(WatchState.FROM_NOW);
  }

  /**
   * A watch reports a written hash, set, sorted set or list as a put that has a {@link WatchEvent#collection} and no
   * value. Without this option the kind is {@link WatchEvent.Kind#COLLECTION}, so that every put has a value.
   */
  static Option collections() {
    return new NamedOption(NamedOption.Name.COLLECTIONS, 0, null);
  }

  /** The changes of a space go on after the batch that had this token. Null asks for everything. */
  static Option since(String token) {
    return new NamedOption(NamedOption.Name.SINCE, 0, token == null ? "" : token);
  }

  /** The changes of a space go on after the first whole batch. A {@link #timeout} then is the longest outage. */
  static Option live() {
    return new NamedOption(NamedOption.Name.LIVE, 0, null);
  }

  /** The changes of a space have no values. */
  static Option withoutValues() {
    return new NamedOption(NamedOption.Name.WITHOUT_VALUES, 0, null);
  }

  /** A job is due so long after its commit, by the nodes' clock. A negative delay is none. */
  static Option delay(Duration delay) {
    Duration due = Arguments.given("delay", delay).isNegative() ? Duration.ZERO : delay;
    return new NamedOption(NamedOption.Name.DELAY, Arguments.milliseconds("delay", due, 0, Wire.TTL_MS_MAX), null);
  }

  /** A job is due at this time. */
  static Option at(Instant time) {
    return new NamedOption(NamedOption.Name.AT, Arguments.given("time", time).isAfter(Instant.EPOCH)
        ? Arguments.deadlineMs(time) : 0, null);
  }

  /** The jobs of a space that have the same key in a queue run one at a time, in the order of their commits. */
  static Option key(String key) {
    return new NamedOption(NamedOption.Name.KEY, 0, Arguments.given("key of the job", key));
  }

  /** A job replaces those with its {@link #key} that are waiting. A running job is not waiting. */
  static Option replaceWaiting() {
    return new NamedOption(NamedOption.Name.IF_WAITING, 0, "replace");
  }

  /** A job is not stored if one with its {@link #key} is waiting. */
  static Option skipIfWaiting() {
    return new NamedOption(NamedOption.Name.IF_WAITING, 0, "skip");
  }
}
