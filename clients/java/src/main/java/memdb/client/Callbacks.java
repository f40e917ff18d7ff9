package memdb.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinWorkerThread;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** The threads on which the program's callbacks run. No thread of a connection or of the timers calls its code. */
final class Callbacks {
  private static final int THREADS = Math.max(2, Runtime.getRuntime().availableProcessors());
  private static final int THREADS_MAX = 32_767;
  private static final int IDLE_SECONDS = 2;

  private final Loop loop;
  private final ClusterListener listener;
  /**
   * A callback that waits for another call of the client makes this pool start one more thread. The pool is never shut
   * down, since its threads end when they are idle.
   */
  private final ForkJoinPool pool = new ForkJoinPool(
      THREADS, Callbacks::newThread, null, true, 0, THREADS_MAX, 1, null, IDLE_SECONDS, TimeUnit.SECONDS);
  /** The callbacks that the current step has queued. */
  private final List<Runnable> due = new ArrayList<>();
  /** Events for the listener; the first one is being delivered. */
  private final ArrayDeque<Consumer<ClusterListener>> events = new ArrayDeque<>();

  /** The listener may be null. */
  Callbacks(Loop loop, ClusterListener listener) {
    this.loop = loop;
    this.listener = listener;
  }

  /** Must be called in a step. */
  void run(Runnable callback) {
    if (due.isEmpty()) loop.soon(this::handOver);
    due.add(callback);
  }

  /** Must be called in a step. The listener gets the events one at a time. */
  void tell(Consumer<ClusterListener> event) {
    if (listener == null) return;
    events.add(event);
    if (events.size() == 1) tellFirst();
  }

  /**
   * Submits all callbacks of a step at once; one by one, each would wake a thread that takes the core from the reader.
   * In the pool each is a task of its own, so that a blocking callback leaves the others to other threads.
   */
  private void handOver() {
    List<Runnable> callbacks = List.copyOf(due);
    due.clear();
    Runnable all = callbacks.size() == 1 ? callbacks.get(0) : () -> callbacks.forEach(pool::execute);
    loop.afterwards(() -> pool.execute(all));
  }

  private void tellFirst() {
    Consumer<ClusterListener> event = events.peek();
    if (event == null) return;
    run(() -> {
      try {
        event.accept(listener);
      } finally {
        loop.run(() -> {
          events.remove();
          tellFirst();
        });
      }
    });
  }

  private static ForkJoinWorkerThread newThread(ForkJoinPool pool) {
    ForkJoinWorkerThread thread = ForkJoinPool.defaultForkJoinWorkerThreadFactory.newThread(pool);
    thread.setName("memdb-callbacks");
    return thread;
  }
}
