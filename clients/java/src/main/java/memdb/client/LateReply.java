package memdb.client;

import java.util.List;
import java.util.function.IntFunction;

/** Gives the answer to a set, delete or setMany that the client has gone on without to the writes that were in it. */
final class LateReply {
  private final CallOrder order;
  private final List<Place> writes;
  private final List<EarlierAttempts> attempts;

  /** The writes are in the order of the request, and in doubt. */
  LateReply(CallOrder order, List<Place> writes) {
    this.order = order;
    this.writes = writes;
    attempts = writes.stream().map(write -> write.attempts).toList();
  }

  /** Whether a call may still depend on the reply. */
  boolean isAwaited() {
    return writes.stream().anyMatch(write -> write.stage != Place.Stage.ENDED);
  }

  /** {@code refusal} is null unless the whole request has failed. Throws MalformedException. */
  void onReply(Frame frame, MemDbException refusal) {
    if (refusal != null || frame.opcode() != Wire.SET_MANY) {
      tell(index -> CallOrder.Effect.of(refusal));
      return;
    }
    List<BatchRequests.Answer> answers = BatchRequests.answers(frame, writes.size());
    tell(index -> CallOrder.Effect.of(answers.get(index).error()));
  }

  void onLost() {
    tell(index -> CallOrder.Effect.MAYBE);
  }

  private void tell(IntFunction<CallOrder.Effect> effectAt) {
    for (int index = 0; index < writes.size(); index++) {
      attempts.get(index).onAnswer(effectAt.apply(index));
      order.wake(writes.get(index));
    }
  }
}
