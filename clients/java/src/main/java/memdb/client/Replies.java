package memdb.client;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** The stamp of a space after some commands, and the reply to each. There are none if a guard has not held. */
record Replies(Stamp stamp, List<byte[]> all) {
  /** Throws MalformedException. */
  static Replies of(Frame frame) {
    BodyReader body = frame.body();
    Stamp stamp = body.stamp();
    body.flag();
    body.zeros(3);
    List<byte[]> all = new ArrayList<>();
    for (long left = body.u32(); left > 0; left--) all.add(body.bytes(body.u32()));
    return body.finish(new Replies(stamp, all));
  }

  int size() {
    return all.size();
  }

  Replies withoutFirst() {
    return new Replies(stamp, all.subList(Math.min(1, size()), size()));
  }

  /** Null unless this reply is an error. */
  String errorText(int index) {
    return parse(index, Resp::error);
  }

  /** Null unless this reply is an error. */
  MemDbException error(int index) {
    String text = errorText(index);
    return text == null ? null : CommandErrors.of(text);
  }

  /** Throws MemDbException for an error reply. */
  <R> R read(int index, Function<Resp, R> read) {
    MemDbException error = error(index);
    if (error != null) throw error.here();
    return parse(index, read);
  }

  private <R> R parse(int index, Function<Resp, R> read) {
    try {
      if (index >= size()) throw new MalformedException("too few replies");
      return read.apply(new Resp(BodyReader.of(all.get(index))));
    } catch (MalformedException malformed) {
      String message = "A node answered a command with " + malformed.getMessage() + ".";
      throw new MemDbException(ErrorCode.BAD_REQUEST, message, Outcome.UNKNOWN, false, null, malformed).here();
    }
  }
}
