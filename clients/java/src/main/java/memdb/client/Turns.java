package memdb.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** Lets so many threads at a time have each name, in the order in which they have asked. */
final class Turns {
  private static final class Line {
    final Semaphore places;
    int users;

    Line(int places) {
      this.places = new Semaphore(places, true);
    }
  }

  private final Map<String, Line> lines = new ConcurrentHashMap<>();
  private final int places;

  Turns(int places) {
    this.places = places;
  }

  /** The names that one thread has. Any thread may release it, and more than once. */
  final class Turn {
    /** The names for which it had to wait. */
    final List<String> awaited = new ArrayList<>();
    private final List<String> held = new ArrayList<>();
    private final AtomicBoolean isReleased = new AtomicBoolean();

    void release() {
      if (isReleased.getAndSet(true)) return;
      for (String name : held) {
        lines.get(name).places.release();
        leave(name);
      }
    }
  }

  /** The names must be sorted, or two threads could wait for each other. Throws MemDbException. */
  Turn take(List<String> names, Deadline deadline) {
    Turn turn = new Turn();
    for (String name : names) {
      Line line = lines.compute(name, (same, known) -> {
        Line joined = known == null ? new Line(places) : known;
        joined.users++;
        return joined;
      });
      MemDbException error = await(line, name, turn, deadline);
      if (error != null) {
        leave(name);
        turn.release();
        throw error.here();
      }
      turn.held.add(name);
    }
    return turn;
  }

  private static MemDbException await(Line line, String name, Turn turn, Deadline deadline) {
    try {
      if (line.places.tryAcquire(0, TimeUnit.MILLISECONDS)) return null;
      turn.awaited.add(name);
      for (long leftMs = deadline.leftMs(); leftMs > 0; leftMs = deadline.leftMs()) {
        if (line.places.tryAcquire(leftMs, TimeUnit.MILLISECONDS)) return null;
      }
      return Failures.behindEarlierCall(deadline.timeoutMs);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      return Failures.abortedUnsent();
    }
  }

  private void leave(String name) {
    lines.compute(name, (same, line) -> --line.users == 0 ? null : line);
  }
}
