package memdb.client;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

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

  List<Operation<?>> filter(Predicate<Operation<?>> matches) {
    List<Operation<?>> found = new ArrayList<>();
    for (Operation<?> operation = first; operation != null; operation = operation.next) {
      if (matches.test(operation)) found.add(operation);
    }
    return found;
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
