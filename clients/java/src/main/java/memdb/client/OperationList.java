package memdb.client;

/** An intrusive linked queue, so that an operation that times out is removed from the middle in constant time. */
final class OperationList {
  private Operation<?> first;
  private Operation<?> last;
  private int size;

  int size() {
    return size;
  }

  /** Null when the queue is empty. */
  Operation<?> first() {
    return first;
  }

  void addFirst(Operation<?> operation) {
    insert(null, operation, first);
  }

  void addLast(Operation<?> operation) {
    insert(last, operation, null);
  }

  void remove(Operation<?> operation) {
    join(operation.previous, operation.next);
    operation.previous = null;
    operation.next = null;
    operation.list = null;
    size--;
  }

  private void insert(Operation<?> before, Operation<?> operation, Operation<?> after) {
    join(before, operation);
    join(operation, after);
    operation.list = this;
    size++;
  }

  private void join(Operation<?> before, Operation<?> after) {
    if (before == null) first = after;
    else before.next = after;
    if (after == null) last = before;
    else after.previous = before;
  }
}
