package memdb.client;

/** The mutable totals behind {@link Statistics}. */
final class Counts {
  long operations;
  long succeeded;
  long notApplied;
  long unknown;
  long retries;
  long connectionsLost;
  long reconnects;

  void failed(MemDbException error) {
    if (error.outcome() == Outcome.UNKNOWN) unknown++;
    else notApplied++;
  }
}
