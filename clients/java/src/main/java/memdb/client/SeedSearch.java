package memdb.client;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Looks for a node that answers among the seeds. It dials them one after the other, starts the next when one takes
 * long, and goes round again after a pause until one answers.
 */
final class SeedSearch implements Link.Owner {
  /** How long a seed may take before the next one is dialed as well. */
  private static final int NEXT_SEED_MS = 200;
  private static final int ROUND_FIRST_MS = 50;
  private static final int ROUND_MAX_MS = 1000;
  /** After this many rounds in which every answering seed refused the client, the other seeds are not waited for. */
  private static final int REFUSED_ROUNDS = 3;

  private final Engine engine;
  private final Connections connections;
  final List<Address> seeds;
  private final Set<Link> dialing = new LinkedHashSet<>();
  private final Loop.Timer timer;
  private MemDbException lastFailure;
  /** Why a seed refused this client permanently. It is more informative than the error of an unreachable seed. */
  private MemDbException refusal;
  private boolean isRunning;
  /** Each search begins at another seed, so that a seed that answers but cannot help is not the only one asked. */
  private int first;
  /** Seeds that were dialed in this round, and those among them that refused. */
  private int tried;
  private int refused;
  private int rounds;
  /** Consecutive rounds in which all seeds that answered refused this client. */
  private int refusedRounds;

  SeedSearch(Engine engine, Connections connections, List<Address> seeds) {
    this.engine = engine;
    this.connections = connections;
    this.seeds = seeds;
    timer = engine.loop.timer(this::dialNext);
  }

  MemDbException lastError() {
    return refusal != null ? refusal : lastFailure;
  }

  void start() {
    if (isRunning) return;
    isRunning = true;
    tried = 0;
    refused = 0;
    rounds = 0;
    refusedRounds = 0;
    refusal = null;
    dialNext();
  }

  void stop() {
    isRunning = false;
    timer.stop();
    List<Link> links = List.copyOf(dialing);
    dialing.clear();
    links.forEach(Link::drain);
  }

  @Override
  public void onReady(Link link) {
    if (!dialing.remove(link)) return;
    first = (first + tried) % seeds.size();
    stop();
    connections.onFound(link);
  }

  @Override
  public void onClosed(Link link, MemDbException error) {
    if (!dialing.remove(link)) return;
    lastFailure = Failures.ofDial(link.address, error);
    if (Failures.isLasting(lastFailure)) {
      refusal = lastFailure;
      refused++;
    }
    dialNext();
  }

  private void dialNext() {
    timer.stop();
    while (tried < seeds.size()) {
      Address seed = seeds.get((first + tried++) % seeds.size());
      if (!connections.isWanted(seed)) continue;
      dialing.add(new Link(engine, seed, this));
      if (tried < seeds.size()) timer.after(NEXT_SEED_MS);
      return;
    }
    if (dialing.isEmpty()) endRound();
  }

  private void endRound() {
    refusedRounds = refused == 0 ? 0 : refusedRounds + 1;
    boolean isHopeless = refused == seeds.size() || refusedRounds == REFUSED_ROUNDS;
    tried = 0;
    refused = 0;
    timer.after(Retry.backoffMs(rounds++, ROUND_FIRST_MS, ROUND_MAX_MS));
    if (isHopeless) connections.onHopeless(refusal);
  }
}
