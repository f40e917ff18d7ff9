package memdb.client;

/** The constants of protocol/PROTOCOL.md. */
final class Wire {
  static final int VERSION = 1;
  static final int HEADER_BYTES = 28;
  static final int STAMP_BYTES = 12;
  static final int OPERATION_ID_BYTES = 16;
  static final int ANSWERED_BYTES = 16;

  static final int PING = 0x01;
  static final int TOPOLOGY = 0x02;
  static final int SPACE_QUERY = 0x04;
  static final int SPACE_EXECUTE = 0x05;
  static final int SPACE_PINNED = 0x06;
  static final int JOB_OFFERS = 0x07;
  static final int DELETE_MANY = 0x0f;
  static final int GET = 0x10;
  static final int SET = 0x11;
  static final int DELETE = 0x12;
  static final int CONTAINS = 0x13;
  static final int QUORUM_GET = 0x14;
  static final int GET_MANY = 0x15;
  static final int SET_MANY = 0x16;
  static final int SCAN = 0x17;
  static final int WATCH = 0x1b;
  static final int LOCK_WAITERS = 0x1d;
  static final int RANGE = 0x1f;
  static final int CAS = 0x40;
  static final int RESOLVE = 0x41;
  static final int CHANGE = 0x45;
  static final int QUERY = 0x46;
  static final int EXECUTE = 0x47;
  static final int COUNTER_ADD = 0x50;
  static final int COUNTER_GET = 0x51;
  static final int COUNTER_SCAN = 0x54;
  static final int COUNTER_ADD_EXPIRING = 0x55;
  static final int COUNTER_SURVEY = 0x0d;
  static final int COUNTER_DELETE = 0x56;
  static final int COUNTER_PARTS = 0x57;
  static final int COUNTER_TRY_ADD = 0x58;
  static final int HELLO = 0x70;
  static final int WELCOME = 0x71;
  static final int PROOF = 0x72;
  static final int READY = 0x73;
  static final int GOODBYE = 0x74;

  static final int FLAG_REPLY = 1;
  static final int FLAG_ERROR = 2;
  static final int FLAG_ABSENT = 4;
  static final int FLAG_SERIAL = 8;
  static final int FLAG_EXPIRES = 16;
  static final int FLAG_BOUND = 256;
  static final int FLAG_FLOOR = 512;
  static final int FLAG_SINCE = 1024;
  static final int FLAG_FOLLOWED_UP_TO = 2048;
  static final int FLAG_FOLLOWS = 4096;
  static final int FLAGS_KNOWN = 31 | FLAG_BOUND | FLAG_FLOOR | FLAG_SINCE | FLAG_FOLLOWED_UP_TO | FLAG_FOLLOWS;

  static final int OPTION_TTL = 1;
  static final int OPTION_SUBTRACT = 1;
  static final int OPTION_OPERATION = 2;
  static final int OPTION_REPEATED = 4;
  static final int OPTION_EXPECTED = 8;
  static final int OPTION_DELETES = 16;
  static final int OPTION_COUNTER = 32;
  static final int OPTION_DEADLINE = 64;
  static final int OPTION_ANSWERED = 64;
  static final int OPTION_EXPIRES_AT = 128;

  static final int FEATURE_DISKLESS = 16_384;
  /** The feature bits that a client offers (PROTOCOL.md, "Versions and features"). */
  static final int FEATURES = 0x875fff;

  /** The oldest cluster format in which this client works. */
  static final int FORMAT_OLDEST = 9;
  /** From this one on, spaces have changes, guards of ranges, pins, indexes and jobs. */
  static final int FORMAT_OF_MARKS = 10;
  /** From this one on, the line of a lock takes the edit "insert". */
  static final int FORMAT_OF_INSERTS = 10;
  /** The newest one that it knows. It states that as its highest version in the handshake. */
  static final int FORMAT_HIGHEST = 10;
  /** The body of a ping that is a probe. */
  static final byte PROBE_BYTE = 0x3f;
  static final int ALL_REPLIES = 255;
  static final int REPLICAS_MAX = 7;
  static final int PARTITIONS_MAX = 65_536;
  static final int KEY_BYTES_MAX = 16_384;
  static final int STORED_KEY_BYTES_MAX = 65_535;
  static final int VALUE_BYTES_MAX = 64 * 1024 * 1024;
  static final int BATCH_ITEMS_MAX = 4096;
  static final int ERROR_MESSAGE_BYTES_MAX = 512;
  static final int HANDSHAKE_FRAME_BYTES_MAX = 576;
  /** Every node takes a frame of this length, whatever its limits are. */
  static final int FRAME_BYTES_FLOOR = 65_536;
  /** The longest reply: a quorumGet in which every replica holds a different version of the longest value. */
  static final int REPLY_BYTES_MAX = HEADER_BYTES + 20 + REPLICAS_MAX * (20 + VALUE_BYTES_MAX);
  static final long TTL_MS_MAX = 315_360_000_000L;
  /** The latest expiry in Unix milliseconds, in the year 275760. */
  static final long DEADLINE_MS_MAX = 8_640_000_000_000_000L;
  static final long COUNTER_MAX = (1L << 53) - 1;
  /** Ends the message of a refusal at a limit that waiting cannot lift. */
  static final String LASTING_MARK = " (waiting does not help)";

  private Wire() {}
}
