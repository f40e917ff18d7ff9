package memdb.client;

/** Every option but a consistency. Its value was checked already. */
record NamedOption(Name name, long number, String text) implements Option {
  enum Name {
    CONSISTENCY, TIMEOUT, TTL, EXPIRES_AT, REPLIES, FROM, COLLECTIONS, LEASE, SINCE, LIVE, WITHOUT_VALUES, DELAY, AT, KEY,
        IF_WAITING
  }
}
