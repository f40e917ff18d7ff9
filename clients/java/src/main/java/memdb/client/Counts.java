package memdb.client;

/** What {@link Statistics} is made of. */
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
