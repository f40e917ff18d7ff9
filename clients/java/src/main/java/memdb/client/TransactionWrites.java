package memdb.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The writes of one run of a transaction. Keys that are text have one character for each byte. */
final class TransactionWrites {
  private static final Pattern FAILED_WRITE = Pattern.compile("(?s)(.*) \\(write (\\d{1,9})\\)");

  /** {@code key} is null for a write about no key. An error names {@code subject}. */
  private record Write(String key, String subject, List<byte[]> words) {}

  private final List<Write> writes = new ArrayList<>();
  /** For each written key: the place of its last write if that replaces it whole, and otherwise -1. */
  private final Map<String, Integer> last = new HashMap<>();
  private final List<PendingSum> sums = new ArrayList<>();

  boolean isEmpty() {
    return writes.isEmpty();
  }

  Set<String> keys() {
    return last.keySet();
  }

  /** Whether only the node will know what the key holds after the writes. */
  boolean isEdited(String key) {
    return last.getOrDefault(key, 0) < 0;
  }

  /** Of a key that was set or deleted last. */
  Optional<byte[]> valueOf(String key) {
    List<byte[]> words = writes.get(last.get(key)).words();
    return words.size() > 2 ? Optional.of(words.get(2)) : Optional.empty();
  }

  /** Adds a set or a deletion. The second word of each command is its key. */
  void replace(List<byte[]> words) {
    Write write = writeOf(words);
    int at = last.getOrDefault(write.key(), -1);
    if (at >= 0) {
      writes.set(at, write);
    } else {
      last.put(write.key(), writes.size());
      writes.add(write);
    }
  }

  /** Adds a command whose effect depends on what its key holds. */
  void edit(List<byte[]> words) {
    Write write = writeOf(words);
    last.put(write.key(), -1);
    writes.add(write);
  }

  PendingSum add(List<byte[]> words) {
    edit(words);
    sums.add(new PendingSum());
    return sums.get(sums.size() - 1);
  }

  /** Adds a command that is about no key. */
  void addCommand(List<byte[]> words, String subject) {
    writes.add(new Write(null, subject, words));
  }

  /** All writes are one command, since one that fails takes back only itself. */
  List<byte[]> command() {
    return Words.of("memdb.commit", Words.counted(writes.stream().map(Write::words).toList()));
  }

  /** The writes to the keys with a prefix. */
  List<List<byte[]>> ofPrefix(String prefix) {
    return writes.stream().filter(write -> write.key() != null && write.key().startsWith(prefix)).map(Write::words).toList();
  }

  /** Takes the reply to the commit. Returns false if another attempt of its job has committed first. */
  boolean take(Replies replies) {
    String text = replies.errorText(0);
    if (text == null) {
      List<Long> found = replies.read(0, reply -> reply.sums(sums.size()));
      for (int at = 0; at < sums.size(); at++) sums.get(at).sum = found.get(at);
      return true;
    }
    if (text.startsWith("RECEIPT ")) return false;
    Matcher failed = FAILED_WRITE.matcher(text);
    if (!failed.matches() || Integer.parseInt(failed.group(2)) >= writes.size()) throw CommandErrors.of(text).here();
    Write write = writes.get(Integer.parseInt(failed.group(2)));
    MemDbException error = CommandErrors.of(failed.group(1));
    String message = "The transaction has written nothing, because of \"" + write.subject() + "\". " + error.getMessage();
    throw error.ofKey(write.key() == null ? null : write.subject(), message);
  }

  private static Write writeOf(List<byte[]> words) {
    return new Write(Words.id(words.get(1)), Arguments.text(words.get(1)), words);
  }
}
