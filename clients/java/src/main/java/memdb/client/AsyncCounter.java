package memdb.client;

import java.util.concurrent.CompletableFuture;

/** The calls of a {@link Counter} as futures, which behave as those of {@link AsyncMemDb}. */
public final class AsyncCounter {
  private final Calls calls;
  private final byte[] name;

  AsyncCounter(Calls calls, byte[] name) {
    this.calls = calls;
    this.name = Arguments.key(name).clone();
  }

  /** As {@link Counter#add}. */
  public CompletableFuture<Long> add(long amount, Option... options) {
    return Call.futureOf(() -> calls.add(name, amount, false, options));
  }

  /** As {@link Counter#subtract}. */
  public CompletableFuture<Long> subtract(long amount, Option... options) {
    return Call.futureOf(() -> calls.add(name, amount, true, options));
  }

  /** As {@link Counter#addPlain}. */
  public CompletableFuture<Void> addPlain(long amount, Option... options) {
    return Call.futureOf(() -> calls.addPlain(name, amount, false, options));
  }

  /** As {@link Counter#subtractPlain}. */
  public CompletableFuture<Void> subtractPlain(long amount, Option... options) {
    return Call.futureOf(() -> calls.addPlain(name, amount, true, options));
  }

  /** As {@link Counter#get}. */
  public CompletableFuture<Long> get(Option... options) {
    return Call.futureOf(() -> calls.getCounter(name, options));
  }
}
