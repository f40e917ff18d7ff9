package memdb.client;

/** The received bytes violate the protocol, so their connection must be closed. */
final class MalformedException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** {@code what} completes the sentence "The node sent". */
  MalformedException(String what) {
    super(what);
  }
}
