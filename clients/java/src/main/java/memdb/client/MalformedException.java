package memdb.client;

/** Bytes that are no frame or no reply of the protocol. The connection that they came on cannot go on. */
final class MalformedException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** {@code what} completes the sentence "The node sent". */
  MalformedException(String what) {
    super(what);
  }
}
