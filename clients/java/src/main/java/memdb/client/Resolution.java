package memdb.client;

/** What {@link MemDb#resolve} found out about a serial operation. */
public enum Resolution {
  /** The operation had its effect, once. */
  APPLIED,
  /** The operation had no effect, and no late attempt of it will have one. */
  NOT_APPLIED,
  /** The key has forgotten the operation. */
  UNKNOWN
}
