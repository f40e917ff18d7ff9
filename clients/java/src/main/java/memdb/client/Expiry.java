package memdb.client;

/** When a written value expires, as on the wire: the option bit, and a time to live or Unix time. */
record Expiry(int option, long ms) {
  static final Expiry NEVER = new Expiry(0, 0);

  /** 0 stands for never. */
  static Expiry after(long ttlMs) {
    return ttlMs == 0 ? NEVER : new Expiry(Wire.OPTION_TTL, ttlMs);
  }

  static Expiry at(long deadlineMs) {
    return new Expiry(Wire.OPTION_EXPIRES_AT, deadlineMs);
  }

  int bytes() {
    return option == 0 ? 0 : 8;
  }

  BodyWriter writeTo(BodyWriter body) {
    return option == 0 ? body : body.u64(ms);
  }
}
