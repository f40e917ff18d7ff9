package memdb.client;

import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/** The failures that the client itself reports: code, outcome, and what a person can do. */
final class Failures {
  private static final String NO_EFFECT = "It had no effect.";
  /** Codes that retrying cannot cure: a person has to correct a key, a URL or a release. */
  private static final Set<ErrorCode> LASTING = EnumSet.of(
      ErrorCode.AUTHENTICATION_FAILED, ErrorCode.NOT_PERMITTED, ErrorCode.TLS_FAILED, ErrorCode.UNSUPPORTED_VERSION,
      ErrorCode.WRONG_CLUSTER);

  private Failures() {}

  static boolean isLasting(MemDbException error) {
    return error != null && LASTING.contains(error.code());
  }

  static MemDbException badArgument(String message) {
    return new MemDbException(ErrorCode.BAD_REQUEST, message).here();
  }

  static MemDbException keyLength(int length) {
    return length == 0
        ? new MemDbException(ErrorCode.KEY_EMPTY, "The key is empty; a key has 1 to " + Wire.KEY_BYTES_MAX + " bytes.")
        : new MemDbException(ErrorCode.KEY_TOO_LARGE,
            "The key is longer than " + Wire.KEY_BYTES_MAX + " bytes, the most any cluster takes; use a shorter one.");
  }

  static MemDbException valueTooLarge() {
    return new MemDbException(ErrorCode.VALUE_TOO_LARGE,
        "The value is longer than " + Wire.VALUE_BYTES_MAX + " bytes, the most any cluster takes; store it in parts.");
  }

  static MemDbException commandTooLarge(long bytes) {
    return new MemDbException(ErrorCode.BATCH_TOO_LARGE, "The elements of this call take " + bytes
        + " bytes, more than any cluster reads at once; send fewer at a time.");
  }

  /** {@code node} may be null. */
  static MemDbException timeout(Request.Kind kind, boolean isSent, long timeoutMs, String node) {
    String what = isSent ? "No answer came" : "The request could not be sent";
    return interrupted(ErrorCode.TIMEOUT, what + " within " + timeoutMs + " ms.", kind, isSent, node, null);
  }

  static MemDbException aborted(Request.Kind kind, boolean isSent) {
    String what = "The operation was interrupted or cancelled " + (isSent ? "after" : "before") + " it was sent.";
    return interrupted(ErrorCode.ABORTED, what, kind, isSent, null, null);
  }

  static MemDbException abortedUnsent() {
    return aborted(Request.Kind.READ, false);
  }

  /** The error for one request that was sent on a connection that is now lost. */
  static MemDbException lostRequest(Request.Kind kind, MemDbException lost) {
    return interrupted(lost.code(), lost.getMessage(), kind, true, lost.node().orElse(null), lost.getCause());
  }

  static MemDbException behindEarlierCall(long timeoutMs) {
    String what = "An earlier call on its key did not end within " + timeoutMs + " ms. ";
    return at(null, ErrorCode.TIMEOUT, what + NO_EFFECT, null);
  }

  /** Of a call that is not sent again, since it might pass a later write. {@code last} may be null. */
  static MemDbException followed(MemDbException last) {
    String what = " It was not sent again, since a later write to its key had followed it.";
    ErrorCode code = last == null ? ErrorCode.UNAVAILABLE : last.code();
    String why = last == null ? "Its node was lost." : withoutOutcome(last);
    String node = last == null ? null : last.node().orElse(null);
    return new MemDbException(code, why + what, Outcome.NOT_APPLIED, false, node, null);
  }

  /** The failure of a repeat says nothing about the attempts before it. */
  static MemDbException repeatFailed(MemDbException error) {
    if (error.outcome() == Outcome.UNKNOWN) return error;
    String message = withoutOutcome(error) + " An earlier attempt may have been applied: read the key to find out.";
    return new MemDbException(
        error.code(), message, Outcome.UNKNOWN, error.isRetryable(), error.node().orElse(null), error.getCause());
  }

  /** The error of a repeated write whose attempts have all turned out to have had no effect. */
  static MemDbException notApplied(MemDbException error) {
    return new MemDbException(error.code(), withoutOutcome(error) + " It had no effect.", Outcome.NOT_APPLIED,
        error.isRetryable(), error.node().orElse(null), error.getCause());
  }

  /** The message of an error, up to what it says of its outcome. */
  static String withoutOutcome(MemDbException error) {
    return error.getMessage().replaceFirst("(?is)[;:,.] [^;:,.]*(applied|no effect|nothing was|try again).*", ".");
  }

  /** The time has run out between attempts. See {@link #repeatFailed} for a write that may have been applied. */
  static MemDbException gaveUp(MemDbException last, int attempts, long timeoutMs) {
    String tries = attempts <= 1 ? "once" : attempts + " times";
    String message = last.getMessage() + " (tried " + tries + " within " + timeoutMs + " ms)";
    return new MemDbException(
        last.code(), message, Outcome.NOT_APPLIED, last.isRetryable(), last.node().orElse(null), last.getCause());
  }

  static MemDbException unreachable(long timeoutMs, MemDbException last) {
    String reason = last == null ? "no seed has answered yet." : last.getMessage();
    String message = "No node of the cluster answered within " + timeoutMs + " ms: " + reason;
    return at(null, ErrorCode.UNAVAILABLE, message, last);
  }

  static MemDbException refusedKey(MemDbException refusal) {
    String message = "The cluster no longer accepts this client's access key: it was removed, or its secret has ended. "
        + "Connect with the current one. It had no effect.";
    return at(null, ErrorCode.AUTHENTICATION_FAILED, message, refusal);
  }

  static MemDbException connectFailed(long timeoutMs, List<Address> seeds, MemDbException last) {
    String why = (last == null ? "nothing answered" : last.getMessage()).replaceFirst("\\.?$", ".");
    String message = "No connection to " + Address.listed(seeds) + " within " + timeoutMs + " ms: " + why
        + " Check the addresses in the URL, and that the cluster is running.";
    return at(null, ErrorCode.UNAVAILABLE, message, last);
  }

  static MemDbException connectionLost(Address address, String why, Throwable cause) {
    return at(address, ErrorCode.CONNECTION_LOST, "The connection to " + address + " was lost: " + why + ".", cause);
  }

  static MemDbException noMember(Address address) {
    return at(address, ErrorCode.NOT_FOUNDED, "The node at " + address + " is in no cluster yet.", null);
  }

  static MemDbException successor(Address address) {
    String message = "The node at " + address + " has bootstrapped the cluster again. The client follows once no node of the"
        + " former cluster answers.";
    return at(address, ErrorCode.UNAVAILABLE, message, null);
  }

  /** The request belongs to the cluster as it was before a reset. */
  static MemDbException reset() {
    String message =
        "The cluster has restarted without its data since this began, so it was not continued. Begin anew.";
    return new MemDbException(ErrorCode.CONNECTION_LOST, message, Outcome.NOT_APPLIED, false, null, null);
  }

  static MemDbException silent(Address address, Request.Kind kind) {
    String what = "The node at " + address + " has gone silent.";
    return interrupted(ErrorCode.TIMEOUT, what, kind, true, address.toString(), null);
  }

  /** Rewords the error if a node of another cluster now answers at this address; returns other errors as they are. */
  static MemDbException ofDial(Address address, MemDbException error) {
    return error.code() == ErrorCode.WRONG_CLUSTER ? takenOver(address, error) : error;
  }

  static MemDbException takenOver(Address address, MemDbException error) {
    String message = "The node at " + address + " is of another cluster, and is left alone: nothing is read or written"
        + " there. " + error.getMessage();
    return at(address, ErrorCode.WRONG_CLUSTER, message, error);
  }

  static MemDbException needsMarks() {
    return new MemDbException(ErrorCode.NOT_SUPPORTED, "This call needs cluster format " + Wire.FORMAT_OF_MARKS
        + ". Upgrade all nodes, and leave cluster.format at \"auto\".");
  }

  static MemDbException stuckRange() {
    return new MemDbException(ErrorCode.BAD_REQUEST,
        "A node answered a range with a position that is not behind the one asked for.");
  }

  /** Once a key is deleted, a deleteRange has had an effect, whatever has become of its last step. */
  static MemDbException partlyDeleted(MemDbException error, long count) {
    if (count == 0) return error;
    String message = "At least " + count + " of the keys are deleted; call deleteRange again for the rest.";
    return new MemDbException(error.code(), message, Outcome.UNKNOWN, error.isRetryable(), error.node().orElse(null), error);
  }

  static MemDbException closed() {
    return new MemDbException(ErrorCode.CLIENT_CLOSED, "The client is closed. " + NO_EFFECT);
  }

  static MemDbException queueFull(int maxQueued) {
    return new MemDbException(ErrorCode.QUEUE_FULL,
        maxQueued + " operations wait already (maxQueued). It had no effect: wait for some of them first.");
  }

  static MemDbException tooManyWatches(int most) {
    String message = "This client has " + most + " watches. End some, or watch a shorter prefix that covers several.";
    return new MemDbException(ErrorCode.QUEUE_FULL, message, Outcome.NOT_APPLIED, false, null, null);
  }

  /** The operation would have waited too long for its turn. */
  static MemDbException crowded(String node, int waiting) {
    String message = "Node " + node + " does not keep up: " + waiting + " operations wait for it already. " + NO_EFFECT
        + " Have fewer in flight at once, or try again later.";
    return at(node, ErrorCode.OVERLOADED, message, null);
  }

  /** A failure without an effect. {@code node} is a number or an address; it and the cause may be null. */
  static MemDbException at(Object node, ErrorCode code, String message, Throwable cause) {
    String name = Objects.toString(node, null);
    return new MemDbException(code, message, Outcome.NOT_APPLIED, code.isRetryable, name, cause);
  }

  /** An operation that ended without an answer. A read never has an effect, and a write only once it was sent. */
  private static MemDbException interrupted(
      ErrorCode code, String what, Request.Kind kind, boolean isSent, String node, Throwable cause) {
    if (!isSent || !kind.acts()) return at(node, code, what + " " + NO_EFFECT, cause);
    String advice = kind == Request.Kind.SERIAL ? "pass its operationId() to resolve" : "read the key to find out";
    String message = what + " It may have been applied, or may yet be: " + advice + ".";
    return new MemDbException(code, message, Outcome.UNKNOWN, code.isRetryable, node, cause);
  }
}
