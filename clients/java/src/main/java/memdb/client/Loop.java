package memdb.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The one lock of a client, and its timers. All state changes in <i>steps</i>, which run under this lock, so the logic
 * matches that of the single-threaded TypeScript client. No step does I/O, waits, or calls code of the program.
 */
final class Loop {
  private static final double NEVER = Double.POSITIVE_INFINITY;
  /** After a pause of this length, connections may have ended unnoticed. */
  private static final double LONG_PAUSE_MS = 1000;

  /** {@link #nowMs} runs at most this far past a timer that has not fired. */
  volatile double latenessMsMax = 50;
  volatile LongSupplier wallClock = System::currentTimeMillis;
  private final ReentrantLock lock = new ReentrantLock();
  private final LongSupplier nanoseconds;
  private final Runnable onPause;
  private final long origin;
  private final TreeSet<Timer> timers = new TreeSet<>();
  private final ArrayDeque<Runnable> soon = new ArrayDeque<>();
  private final Thread timerThread = daemon("memdb-timers", this::keepTime);
  private List<Runnable> afterwards = new ArrayList<>();
  private long timersSet;
  /** Below 0 until the current step has read the clock. */
  private double nowMs = -1;
  private double readAtMs;
  private volatile double pausedMs;
  /** The pause since the last timer fired, as far as {@link #takeLongPause} has not reported it. */
  private double openPauseMs;
  private double wallAheadMs = NEVER;
  private volatile double wakeAtMs = NEVER;
  private volatile boolean isStopped;

  /** {@code onPause} runs at the end of a step that has noticed a pause of the program. */
  Loop(LongSupplier nanoseconds, Runnable onPause) {
    this.onPause = onPause;
    this.nanoseconds = nanoseconds;
    origin = nanoseconds.getAsLong();
  }

  static Thread daemon(String name, Runnable work) {
    Thread thread = new Thread(work, name);
    thread.setDaemon(true);
    return thread;
  }

  void start() {
    timerThread.start();
  }

  /** No timer fires any more, and their thread ends. */
  void stop() {
    isStopped = true;
    LockSupport.unpark(timerThread);
  }

  /** Runs one step. Steps do not nest. */
  void run(Runnable step) {
    lock.lock();
    try {
      step.run();
    } finally {
      leave();
    }
  }

  <T> T get(Supplier<T> step) {
    lock.lock();
    try {
      return step.get();
    } finally {
      leave();
    }
  }

  /** Runs the action at the end of this step, under the lock, so that it does not begin amid another change. */
  void soon(Runnable action) {
    soon.add(action);
  }

  /** Runs the action once the lock is free, since a thread that is woken earlier would only wait for the lock. */
  void afterwards(Runnable action) {
    afterwards.add(action);
  }

  /**
   * The clock of timers and time limits, read at most once in a step. It stands still while the program does, as in a
   * long garbage collection or when it is frozen. Otherwise a call would time out whose reply waits in the socket.
   */
  double nowMs() {
    if (nowMs >= 0) return nowMs;
    nowMs = clockMs();
    double pauseMs = timers.isEmpty() ? 0 : nowMs - Math.max(readAtMs, timers.first().atMs + latenessMsMax);
    if (pauseMs > 0) {
      nowMs -= pauseMs;
      pausedMs += pauseMs;
      openPauseMs += pauseMs;
      soon(onPause);
    }
    readAtMs = nowMs;
    return nowMs;
  }

  /** Monotonic milliseconds with all pauses, for leases. */
  double realMs() {
    return nowMs() + pausedMs;
  }

  /** Unix milliseconds. */
  long wallMs() {
    return wallClock.getAsLong();
  }

  /** Whether the program has stood for long. Each pause is reported once. */
  boolean takeLongPause() {
    // The monotonic clock stands while the whole machine is suspended.
    double aheadMs = System.currentTimeMillis() - realMs();
    boolean isLong = openPauseMs >= LONG_PAUSE_MS || aheadMs - wallAheadMs >= LONG_PAUSE_MS + latenessMsMax;
    wallAheadMs = aheadMs;
    if (isLong) openPauseMs = 0;
    return isLong;
  }

  /** A timer that is not set yet. */
  Timer timer(Runnable action) {
    return new Timer(action);
  }

  /** Fires the timers that are due. */
  void fireTimers() {
    run(() -> {
      while (!isStopped && !timers.isEmpty() && timers.first().atMs <= nowMs()) {
        Timer timer = timers.pollFirst();
        timer.isSet = false;
        if (openPauseMs < LONG_PAUSE_MS) openPauseMs = 0;
        timer.action.run();
        runSoon();
      }
      wakeAtMs = timers.isEmpty() ? NEVER : timers.first().atMs;
    });
  }

  private void keepTime() {
    while (!isStopped) {
      try {
        fireTimers();
        // Clears the interrupt flag, since parking would return at once while it is set.
        Thread.interrupted();
        // Read both fields anew: waiting for a lock may have consumed the unpark that announced a change.
        if (!isStopped) LockSupport.parkNanos((long) ((wakeAtMs - clockMs()) * 1e6));
      } catch (RuntimeException | Error failure) {
        // Without this thread no call would ever time out.
        timerThread.getUncaughtExceptionHandler().uncaughtException(timerThread, failure);
      }
    }
  }

  /** As {@link #nowMs}, without the lock. It includes a pause that no step has noticed yet. */
  double clockMs() {
    return (nanoseconds.getAsLong() - origin) / 1e6 - pausedMs;
  }

  private void runSoon() {
    for (Runnable action = soon.poll(); action != null; action = soon.poll()) action.run();
  }

  private void leave() {
    List<Runnable> due = List.of();
    try {
      runSoon();
    } finally {
      nowMs = -1;
      if (!afterwards.isEmpty()) {
        due = afterwards;
        afterwards = new ArrayList<>();
      }
      lock.unlock();
      for (Runnable action : due) action.run();
    }
  }

  /** Fires once each time that it is set. It is set and stopped in steps, and fires in one. */
  final class Timer implements Comparable<Timer> {
    private final Runnable action;
    private double atMs;
    /** Timers of the same moment fire in the order in which they were set. */
    private long order;
    private boolean isSet;

    private Timer(Runnable action) {
      this.action = action;
    }

    boolean isSet() {
      return isSet;
    }

    void after(double delayMs) {
      at(nowMs() + delayMs);
    }

    void at(double dueMs) {
      stop();
      atMs = dueMs;
      order = timersSet++;
      isSet = true;
      timers.add(this);
      if (dueMs >= wakeAtMs) return;
      wakeAtMs = dueMs;
      LockSupport.unpark(timerThread);
    }

    void stop() {
      if (isSet) timers.remove(this);
      isSet = false;
    }

    @Override
    public int compareTo(Timer other) {
      return atMs != other.atMs ? Double.compare(atMs, other.atMs) : Long.compare(order, other.order);
    }
  }
}
