package memdb.client;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The calls of a {@link Counter} as futures, which behave as those of {@link AsyncMemDb}. */
public final class AsyncCounter {
  private final Calls calls;
  private final byte[] name;
  private final CounterTerms terms;

  AsyncCounter(Calls calls, byte[] name, Option... options) {
    this.calls = calls;
    this.name = Arguments.key(name).clone();
    terms = CounterTerms.of(options);
  }

  /** As {@link Counter#add}. */
  public CompletableFuture<Long> add(long amount, Option... options) {
    return Call.futureOf(() -> calls.add(name, amount, false, terms, options));
  }

  /** As {@link Counter#tryAdd}. */
  public CompletableFuture<TryAddResult> tryAdd(long amount, long max, Option... options) {
    return Call.futureOf(() -> calls.tryAdd(name, amount, max, terms, options));
  }

  /** As {@link Counter#subtract}. */
  public CompletableFuture<Long> subtract(long amount, Option... options) {
    return Call.futureOf(() -> calls.add(name, amount, true, terms, options));
  }

  /** As {@link Counter#addPlain}. */
  public CompletableFuture<Void> addPlain(long amount, Option... options) {
    return Call.futureOf(() -> calls.addPlain(name, amount, false, terms, options));
  }

  /** As {@link Counter#subtractPlain}. */
  public CompletableFuture<Void> subtractPlain(long amount, Option... options) {
    return Call.futureOf(() -> calls.addPlain(name, amount, true, terms, options));
  }

  /** As {@link Counter#get}. */
  public CompletableFuture<Long> get(Option... options) {
    return Call.futureOf(() -> calls.getCounter(name, terms, options));
  }

  /** As {@link Counter#parts}. */
  public CompletableFuture<List<CounterPart>> parts(Option... options) {
    return Call.futureOf(() -> calls.counterParts(name, terms, options));
  }

  /** As {@link Counter#delete}. */
  public CompletableFuture<Void> delete(Option... options) {
    return Call.futureOf(() -> calls.deleteCounter(name, terms, options));
  }
}
