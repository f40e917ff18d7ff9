package memdb.client;

/**
 * The reply to a serial operation or a command. {@code isApplied} is false if it wrote nothing. {@code refusal} is null
 * unless a command had an error reply.
 */
record Answer<T>(T result, boolean isApplied, MemDbException refusal) {
  void deliverTo(Receiver<T> receiver) {
    if (refusal == null) receiver.succeed(result);
    else receiver.fail(refusal);
  }
}
