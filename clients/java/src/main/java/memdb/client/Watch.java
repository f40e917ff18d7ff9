package memdb.client;

/**
 * The changes of the keys with a prefix; {@link MemDb#watch} makes one. A watch fails over to another node. It
 * ends without a failure when it is closed, or its client is. A slow program gets the latest versions later, or a gap.
 *
 * <pre>{@code
 * for (WatchEvent event : db.watch("config/", Option.from(savedToken))) {
 *   if (event.kind() == WatchEvent.Kind.PUT) apply(event.key(), event.value());
 *   savedToken = event.token();
 * }
 * }</pre>
 */
public final class Watch extends Cursor<WatchEvent> {
  /** No new watch begins while this many are waiting. Running ones continue. */
  static final int WAITING_MAX = 2048;
  /** How long a reply may take beyond the wait time that the request names. */
  private static final int ANSWER_MS = 5000;
  static final int PAUSE_FIRST_MS = 20;
  static final int PAUSE_MAX_MS = 1000;

  private final WatchState state;
  /** 0 for a watch that retries for ever. */
  private long timeoutMs;
  private final Loop.Timer pause;
  /** Chooses the node. Watches of one prefix go to the same one, which reads each key once for all of them. */
  private int partition;
  private volatile String token;
  private double endMs;
  private int failures;
  private boolean isAnswered;
  private Operation<WatchMessages.Reply> operation;

  Watch(Engine engine, boolean isCounters, byte[] prefix, Option[] options) {
    super(engine);
    Choices choices = new Choices("watch", Choices.WATCH, options);
    byte[] stored = Arguments.prefix(engine.settings.prefix().ofListing(prefix));
    state = new WatchState(isCounters, stored, choices.from, choices.collections);
    timeoutMs = choices.timeoutMsOr(0);
    pause = engine.loop.timer(this::ask);
    partition = KeyHash.of(stored, 0);
    token = state.token();
  }

  /** Waits until a watch from "now" has its place in the logs, so that it reports all that the program does next. */
  Watch placed() {
    if (!token.equals(WatchState.FROM_NOW)) return this;
    long ownMs = timeoutMs;
    timeoutMs = Math.min(ownMs == 0 ? Long.MAX_VALUE : ownMs, engine.settings.timeoutMs());
    try {
      next().ifPresent(synced -> engine.loop.run(() -> putBack(synced)));
    } catch (MemDbException unplaced) {
      // The first call of next meets the same failure if it lasts.
      engine.loop.run(state::beginWithGap);
      token = WatchState.FROM_START;
    }
    engine.loop.run(() -> timeoutMs = ownMs);
    return this;
  }

  /**
   * {@return the token of the last event, or a newer one where nothing has changed since} A program saves this one
   * before it ends, since nodes keep deletions for a minute only.
   */
  public String token() {
    return token;
  }

  @Override
  void fetch() {
    token = state.token();
    if (!isAnswered && engine.watches.size() >= WAITING_MAX) {
      onFailure(Failures.tooManyWatches(WAITING_MAX));
      return;
    }
    engine.watches.add(this);
    endMs = timeoutMs == 0 ? Double.POSITIVE_INFINITY : engine.loop.nowMs() + timeoutMs;
    failures = 0;
    ask();
  }

  @Override
  void stopFetch() {
    engine.watches.remove(this);
    if (pause.isSet()) pause.stop();
    else engine.dispatcher.abort(operation);
  }

  @Override
  void onTaken(WatchEvent event) {
    token = event.token();
  }

  @Override
  boolean endsWithClient() {
    return true;
  }

  private void ask() {
    double leftMs = endMs - engine.loop.nowMs();
    WatchMessages.Ask ask = state.ask(leftMs / 2);
    long requestMs = (long) Math.max(1, Math.ceil(Math.min(leftMs, ask.waitMs() + ANSWER_MS)));
    Receiver<WatchMessages.Reply> receiver = Receiver.soon(engine.loop, this::onReply, this::onRefusal);
    operation = new SingleOperation<>(engine, WatchMessages.request(ask, partition), requestMs, receiver);
    engine.dispatcher.start(operation);
  }

  private void onReply(WatchMessages.Reply reply) {
    engine.watches.remove(this);
    isAnswered = true;
    onItems(state.take(reply).stream().map(event -> event.without(engine.settings.prefix())).toList(), false);
  }

  /** The watch asks one node after the other until one answers. */
  private void onRefusal(MemDbException error) {
    if (!engine.watches.contains(this)) return;
    double pauseMs = Retry.backoffMs(failures++, PAUSE_FIRST_MS, PAUSE_MAX_MS);
    if (error.isRetryable() && engine.loop.nowMs() + pauseMs < endMs) {
      partition++;
      pause.after(pauseMs);
    } else {
      engine.watches.remove(this);
      onFailure(error);
    }
  }
}
