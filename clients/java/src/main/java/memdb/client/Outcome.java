package memdb.client;

/** What became of an operation that failed. */
public enum Outcome {
  /** The operation had no effect, and will have none. A program may call it again. */
  NOT_APPLIED,
  /** The write may have been applied, or may yet be. A program reads the key before it decides. */
  UNKNOWN
}
