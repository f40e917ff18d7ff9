package memdb.client;

import java.util.function.Function;

/**
 * Where the commands of a collection run: on its own key, in a space, or in a transaction. The last two run them at
 * once, on the program's thread, and return a call that has ended.
 */
interface Home {
  Engine engine();

  <R> Call<R> query(Command<?> command, Function<Resp, R> read, long timeoutMs);

  <R> Call<R> execute(Command<?> command, Function<Resp, R> read, long timeoutMs);

  /** The cursor of a scan whose pages come from {@link #query}. */
  default <T> Cursor<T> scan(CollectionScan.Pages<T> pages, long timeoutMs) {
    return new PagedCursor<>(engine(), new CollectionScan<>(this, pages, timeoutMs), false);
  }

  /** A collection of the main store is a key of its own. */
  record OwnKey(Engine engine) implements Home {
    @Override
    public <R> Call<R> query(Command<?> command, Function<Resp, R> read, long timeoutMs) {
      return new QueryCall<>(engine, command.query(read), timeoutMs);
    }

    @Override
    public <R> Call<R> execute(Command<?> command, Function<Resp, R> read, long timeoutMs) {
      return new SerialCall<>(engine, command.execute(read), timeoutMs);
    }

    @Override
    public <T> Cursor<T> scan(CollectionScan.Pages<T> pages, long timeoutMs) {
      return new OwnKeyScan<>(engine, new CollectionScan<>(this, pages, timeoutMs), timeoutMs);
    }
  }
}
