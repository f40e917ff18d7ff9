package memdb.client;

import java.util.function.Consumer;

/**
 * Gets the pages of a cursor from a source that blocks, on a thread of its own. A page for which nobody waits any more
 * is kept for the next fetch, so an interrupt of the program loses none. Its methods run in steps of the loop.
 */
final class Fetcher<P> {
  /** It gets one call at a time. */
  interface Source<P> {
    /** Throws MemDbException, and can go on after that. An interrupt ends it. */
    P next();

    /** Frees what a node keeps for it. */
    default void close() {}
  }

  private final Engine engine;
  private final Source<P> source;
  private final Threads.Stopper stopper = new Threads.Stopper();
  private Receiver<P> waiting;
  /** The result that nobody has taken yet. */
  private Consumer<Receiver<P>> result;
  private boolean isRunning;
  private boolean isClosed;

  Fetcher(Engine engine, Source<P> source) {
    this.engine = engine;
    this.source = source;
  }

  void fetch(Consumer<P> onPage, Consumer<MemDbException> onFailure) {
    waiting = Receiver.soon(engine.loop, onPage, onFailure);
    if (result != null) {
      deliver();
    } else if (!isRunning) {
      isRunning = true;
      engine.loop.afterwards(() -> Threads.start(this::run));
    }
  }

  void stopFetch() {
    waiting = null;
  }

  void close() {
    if (isClosed) return;
    isClosed = true;
    engine.loop.afterwards(isRunning ? stopper::stop : source::close);
  }

  private void run() {
    stopper.run(() -> {
      Consumer<Receiver<P>> fetched = next();
      engine.loop.run(() -> {
        isRunning = false;
        result = fetched;
        if (isClosed) engine.loop.afterwards(source::close);
        else if (waiting != null) deliver();
      });
    });
  }

  private Consumer<Receiver<P>> next() {
    try {
      P page = source.next();
      return receiver -> receiver.succeed(page);
    } catch (MemDbException error) {
      return receiver -> receiver.fail(error);
    } catch (RuntimeException | Error crash) {
      // The program would wait for ever otherwise.
      return receiver -> receiver.fail(Failures.at(null, ErrorCode.ABORTED, "The fetch has failed: " + crash, crash));
    }
  }

  private void deliver() {
    result.accept(waiting);
    result = null;
    waiting = null;
  }
}
