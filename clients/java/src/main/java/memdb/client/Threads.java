package memdb.client;

import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;

/** The threads for work that blocks: handlers of jobs, and the fetches of cursors in a space. */
final class Threads {
  private static final Executor EXECUTOR = executor();

  private Threads() {}

  static void start(Runnable work) {
    EXECUTOR.execute(work);
  }

  /** An interrupt throws MemDbException, and leaves the thread's flag set. */
  static void pause(double ms) {
    LockSupport.parkNanos((long) (ms * 1e6));
    if (Thread.currentThread().isInterrupted()) throw Failures.abortedUnsent().here();
  }

  /** The jar is compiled for Java 17, which has no virtual threads. */
  private static Executor executor() {
    if (Runtime.version().feature() < 21) return Executors.newCachedThreadPool(work -> Loop.daemon("memdb-work", work));
    try {
      return (Executor) Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null);
    } catch (ReflectiveOperationException missing) {
      throw new IllegalStateException("invariant: Java 21 has virtual threads", missing);
    }
  }

  /** Interrupts one piece of work, and nothing that its thread does before or after that. */
  static final class Stopper {
    private final ReentrantLock lock = new ReentrantLock();
    private Thread thread;
    private boolean isStopped;

    void run(Runnable work) {
      enter(Thread.currentThread());
      try {
        work.run();
      } finally {
        enter(null);
        Thread.interrupted();
      }
    }

    /** Only the first call interrupts. Work that begins later begins interrupted. */
    void stop() {
      lock.lock();
      try {
        if (!isStopped && thread != null) thread.interrupt();
        isStopped = true;
      } finally {
        lock.unlock();
      }
    }

    private void enter(Thread running) {
      lock.lock();
      try {
        thread = running;
        if (isStopped && running != null) running.interrupt();
      } finally {
        lock.unlock();
      }
    }
  }
}
