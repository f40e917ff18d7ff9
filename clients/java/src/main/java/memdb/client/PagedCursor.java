package memdb.client;

import java.util.List;

/** A cursor over the pages of a source that blocks. */
final class PagedCursor<T> extends Cursor<T> {
  record Page<T>(List<T> items, boolean isLast) {
    static <T> Page<T> end() {
      return new Page<>(List.of(), true);
    }
  }

  private final Fetcher<Page<T>> fetcher;
  private final boolean isLive;

  /** One that {@code isLive} ends without a failure when its client is closed. */
  PagedCursor(Engine engine, Fetcher.Source<Page<T>> source, boolean isLive) {
    super(engine);
    fetcher = new Fetcher<>(engine, source);
    this.isLive = isLive;
  }

  @Override
  void fetch() {
    fetcher.fetch(page -> onItems(page.items(), page.isLast()), error -> {
      if (isLive && error.code() == ErrorCode.CLIENT_CLOSED) onItems(List.of(), true);
      else onFailure(error);
    });
  }

  @Override
  void stopFetch() {
    fetcher.stopFetch();
  }

  @Override
  void onEnded() {
    fetcher.close();
  }

  @Override
  boolean endsWithClient() {
    return isLive;
  }
}
