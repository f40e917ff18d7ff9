package memdb.client;

import java.util.List;

/** The batches of {@link Space#changes}. */
final class SpaceChanges implements Fetcher.Source<PagedCursor.Page<ChangesBatch>> {
  private final ChangeFeed feed;
  private final boolean isLive;
  private final boolean wantsValues;
  private String token;
  /** The last page, if it was whole. */
  private ChangeFeed.Page whole;

  SpaceChanges(ChangeFeed feed, Choices choices) {
    this.feed = feed;
    isLive = choices.has(NamedOption.Name.LIVE);
    wantsValues = !choices.has(NamedOption.Name.WITHOUT_VALUES);
    token = choices.textOr(NamedOption.Name.SINCE, "").strip();
    if (!token.matches("([\\w-]{10,})?")) {
      throw Failures.badArgument("since is the token of an earlier batch of changes. Leave it out to get everything.");
    }
  }

  /** A live one leaves out the pages that change nothing in a whole copy, as after a write to other keys or to a job. */
  @Override
  public PagedCursor.Page<ChangesBatch> next() {
    for (;;) {
      if (isLive) feed.awaitNews();
      ChangeFeed.Page page = feed.read(token, wantsValues, false);
      ChangesBatch batch = page.batch();
      ChangeFeed.Page before = whole;
      token = batch.token();
      whole = batch.isWhole() ? page : null;
      boolean isNews = before == null || !batch.isWhole() || before.expiresAtMs() != page.expiresAtMs()
          || (batch.cleared().size() + batch.puts().size() != 0 && !(page.isEmpty() && before.isEmpty()));
      if (isNews) return new PagedCursor.Page<>(List.of(batch), batch.isWhole() && !isLive);
    }
  }

  @Override
  public void close() {
    feed.release();
  }
}
