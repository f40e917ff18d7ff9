package memdb.client;

/** What the options of a counter's handle say. {@code consistency} is null if they name none. */
record CounterTerms(Expiry expiry, Consistency consistency) {
  /** The option of a serial add that waits for all replicas. */
  static final int OPTION_ALL = 8;

  static CounterTerms of(Option... options) {
    Choices choices = new Choices("counter", Choices.COUNTER, options);
    return new CounterTerms(choices.expiry, choices.consistencyOr(null));
  }

  /** The consistency of a call: its own, or else the handle's, or else {@code otherwise}. */
  Consistency of(Choices call, Consistency otherwise) {
    return call.consistencyOr(consistency == null ? otherwise : consistency);
  }
}
