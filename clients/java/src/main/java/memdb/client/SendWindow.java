package memdb.client;

/**
 * Limits the unanswered bytes on one connection, and measures how fast waiting operations are sent. The window grows
 * while operations wait, and shrinks when the node refuses one as overloaded. Operations that are too many for the node
 * wait in the client then, where they cost little.
 */
final class SendWindow {
  private static final double FIRST_BYTES = 1024 * 1024;
  /** More than is in flight at 100 MB/s to a node that is 40 ms away. */
  private static final double MOST_BYTES = 4 * 1024 * 1024;
  /** The smallest window allows one request at a time. */
  private static final double LEAST_BYTES = 1;
  /** Fixed cost of each request, added to its bytes and those of its answer. */
  private static final double REQUEST_BYTES = 256;
  /** The initial estimate of a read's answer, and the weight of each real answer in its moving average. */
  private static final double FIRST_ANSWER_BYTES = 512;
  private static final double ANSWER_PART = 0.1;
  /** The fraction of the window that is left after a refusal. */
  private static final double KEPT_PART = 0.7;
  /** With each round trip the window grows by this fraction, plus STEP_BYTES. */
  private static final double STEP_PART = 0.04;
  private static final double STEP_BYTES = 1024;
  /** How long operations are counted to measure their pace, and the weight of each new measurement. */
  private static final double PACE_MS = 50;
  private static final double PACE_PART = 0.25;

  private double bytes = FIRST_BYTES;
  private long unanswered;
  private double answerBytes = FIRST_ANSWER_BYTES;
  /** Answers still to come to requests that were sent before the window shrank. They must not shrink it again. */
  private int outdated;
  /** When the measurement of the pace began; below 0 until the first waiting operation was sent. */
  private double sinceMs = -1;
  private int begun;
  private double msEach;

  boolean hasRoom() {
    return unanswered < bytes;
  }

  /** Returns the request's cost, to be passed to {@link #onAnswer}. */
  long onRequest(int requestBytes, boolean isRead) {
    long cost = (long) (requestBytes + REQUEST_BYTES + (isRead ? answerBytes : 0));
    unanswered += cost;
    return cost;
  }

  /** {@code isWaitedFor} says that operations are queued for this connection. */
  void onAnswer(long cost, boolean isWaitedFor) {
    unanswered -= cost;
    if (outdated > 0) outdated--;
    if (isWaitedFor && bytes < MOST_BYTES) bytes += cost * (STEP_PART + STEP_BYTES / bytes);
  }

  void onRead(int replyBytes) {
    answerBytes += (replyBytes - answerBytes) * ANSWER_PART;
  }

  /** Shrinks the window. {@code inFlight} is the number of unanswered requests. */
  void onOverloaded(int inFlight) {
    if (outdated > 0 || bytes <= LEAST_BYTES) return;
    outdated = inFlight;
    bytes = Math.max(LEAST_BYTES, bytes * KEPT_PART);
  }

  /** The first operation begins to wait. */
  void onQueue() {
    sinceMs = -1;
    begun = 0;
    msEach = 0;
  }

  /** An operation that waited is sent. */
  void onBegun(double nowMs) {
    // The measurement starts with the first operation, since the round trip before it says nothing of the pace.
    if (sinceMs < 0) {
      sinceMs = nowMs;
      return;
    }
    begun++;
    if (nowMs - sinceMs < PACE_MS) return;
    double measured = (nowMs - sinceMs) / begun;
    msEach = msEach == 0 ? measured : msEach + (measured - msEach) * PACE_PART;
    sinceMs = nowMs;
    begun = 0;
  }

  /** Estimated wait behind {@code count} queued operations; 0 while the pace is unknown. */
  double waitMs(int count) {
    return count * msEach;
  }
}
