package memdb.client;

import java.util.function.Consumer;

/** Receives the result of an operation, once, in a step of the loop. */
interface Receiver<T> {
  void succeed(T value);

  void fail(MemDbException error);

  /** A receiver that is called at the end of the step, so that it may start operations and close connections. */
  static <T> Receiver<T> soon(Loop loop, Consumer<T> onSuccess, Consumer<MemDbException> onFailure) {
    return new Receiver<>() {
      @Override
      public void succeed(T value) {
        loop.soon(() -> onSuccess.accept(value));
      }

      @Override
      public void fail(MemDbException error) {
        loop.soon(() -> onFailure.accept(error));
      }
    };
  }
}
