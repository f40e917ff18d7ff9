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

  int opcodeOfAdd() {
    return option == 0 ? Wire.COUNTER_ADD : Wire.COUNTER_ADD_EXPIRING;
  }

  /** The body of an add to a counter. One that expires ends with a time to live and a time, of which one is 0. */
  byte[] appendedTo(byte[] add) {
    return option == 0 ? add : writeLifetimeTo(new BodyWriter(add.length + 16).bytes(add)).finish();
  }

  BodyWriter writeLifetimeTo(BodyWriter body) {
    boolean isTtl = option == Wire.OPTION_TTL;
    return body.u64(isTtl ? ms : 0).u64(isTtl ? 0 : ms);
  }
}
