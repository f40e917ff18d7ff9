package memdb.client;

/** The end of a call that takes several steps on the program's thread. Like all time limits, it leaves out pauses. */
final class Deadline {
  final long timeoutMs;
  private final Loop loop;
  private final double endMs;

  Deadline(Engine engine, long timeoutMs) {
    this.timeoutMs = timeoutMs;
    loop = engine.loop;
    endMs = loop.clockMs() + timeoutMs;
  }

  /** Only a step notices a pause, and that needs the lock. */
  long leftMs() {
    double leftMs = endMs - loop.clockMs();
    return (long) Math.ceil(leftMs > timeoutMs / 2.0 ? leftMs : endMs - loop.get(loop::nowMs));
  }

  /** The time for a write that begins now. One that began just before the deadline would needlessly end as unknown. */
  long ofWriteMs() {
    return Math.max((timeoutMs + 1) / 2, leftMs());
  }
}
