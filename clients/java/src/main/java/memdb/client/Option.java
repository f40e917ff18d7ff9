package memdb.client;

import java.time.Duration;

/**
 * What a call may take behind its arguments: a {@link Consistency}, or what the methods here make. A call refuses an
 * option that it has no use for with {@link ErrorCode#BAD_REQUEST}.
 *
 * <pre>{@code
 * db.set("session:9", token, Consistency.ALL, Option.ttl(Duration.ofMinutes(30)));
 * }</pre>
 */
public sealed interface Option permits Consistency, NamedOption {
  /**
   * How long the operation may take, retries included: from 1 ms to 24 days. It counts for each page of a scan. A watch
   * fails once no node has answered for so long, and without this option it tries on for ever.
   */
  static Option timeout(Duration timeout) {
    return new NamedOption(NamedOption.Name.TIMEOUT, Arguments.timeoutMs("timeout", timeout), null);
  }

  /** How long the value that is set lives: from 1 ms to 3650 days. Without this option the value stays. */
  static Option ttl(Duration ttl) {
    return new NamedOption(NamedOption.Name.TTL, Arguments.ttlMs(ttl), null);
  }

  /** How many replicas must answer a {@code quorumGet}, from 1 to 7. The default is a majority. */
  static Option replies(int count) {
    return new NamedOption(NamedOption.Name.REPLIES, Arguments.within("replies", count, 1, Wire.REPLICAS_MAX), null);
  }

  /** Every replica must answer a {@code quorumGet}. */
  static Option allReplies() {
    return new NamedOption(NamedOption.Name.REPLIES, Wire.ALL_REPLIES, null);
  }

  /** A watch goes on behind the event that had this token. Tokens of the TypeScript client work, too. */
  static Option from(String token) {
    return new NamedOption(NamedOption.Name.FROM, 0, Arguments.given("token", token));
  }

  /** A watch begins now, with {@link WatchEvent.Kind#SYNCED}, and does not list the keys that exist. */
  static Option fromNow() {
    return from(WatchState.FROM_NOW);
  }
}
