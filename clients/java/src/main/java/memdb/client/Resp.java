package memdb.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/** Reads a reply in version 2 of Redis's protocol, value by value. A value of another type is a MalformedException. */
record Resp(BodyReader body) {
  /** The text of an error reply. For any other it is null, and nothing is read. */
  String error() {
    return body.peek(0) == '-' ? line('-') : null;
  }

  Void status() {
    line('+');
    return null;
  }

  long integer() {
    return number(line(':'));
  }

  boolean bool() {
    return integer() != 0;
  }

  byte[] bytes() {
    byte[] bytes = body.bytes(number(line('$')));
    body.skip(2);
    return bytes;
  }

  byte[] bytesOrNull() {
    return optional(Resp::bytes).orElse(null);
  }

  String text() {
    return Arguments.text(bytes());
  }

  boolean isNil() {
    return body.peek(0) != '+' && body.peek(0) != ':' && body.peek(1) == '-';
  }

  boolean isInteger() {
    return body.peek(0) == ':';
  }

  /** Begins an array, and returns the number of its items. */
  long length() {
    return number(line('*'));
  }

  /** Begins an array whose items the caller knows. */
  Resp array() {
    length();
    return this;
  }

  /** An array of integers and strings, which are Long and byte[]. Nil is an empty list. */
  List<Object> scalars() {
    return isNil() ? List.of() : list(item -> item.isInteger() ? item.integer() : item.bytes());
  }

  /** Reads the status of a commit with so many adds. */
  List<Long> sums(int count) {
    List<Long> sums = Stream.of(line('+').split(" ")).skip(1).map(Resp::number).toList();
    if (sums.size() != count) throw new MalformedException(sums.size() + " sums for " + count + " adds");
    return sums;
  }

  double score() {
    try {
      return Double.parseDouble(Arguments.text(bytes()).replace("inf", "Infinity"));
    } catch (NumberFormatException notANumber) {
      throw new MalformedException("a score that is no number");
    }
  }

  /** Begins the reply to a scan, and returns its cursor. The items follow. */
  long cursor() {
    if (length() != 2) throw new MalformedException("a page that is no cursor with items");
    return number(Arguments.text(bytes()));
  }

  <T> Optional<T> optional(Function<Resp, T> read) {
    if (body.peek(0) != '$' || body.peek(1) != '-') return Optional.of(read.apply(this));
    line('$');
    return Optional.empty();
  }

  /** Nil, the reply for an absent key, is an empty list. */
  <T> List<T> list(Function<Resp, T> read) {
    return groups(1, read);
  }

  /** Reads an array of which {@code read} takes two values at a time. */
  <T> List<T> pairs(Function<Resp, T> read) {
    return groups(2, read);
  }

  /** Reads an array of which {@code read} takes so many values at a time. */
  <T> List<T> groups(int values, Function<Resp, T> read) {
    List<T> items = new ArrayList<>();
    for (long left = length(); left > 0; left -= values) items.add(read.apply(this));
    return items;
  }

  private String line(char type) {
    if (body.u8() != type) throw new MalformedException("a RESP value of another type than " + type);
    int length = 0;
    while (body.peek(length) != '\r') length++;
    String line = type == '-' ? body.sentence(length) : body.text(length);
    body.skip(2);
    return line;
  }

  private static long number(String text) {
    try {
      return Long.parseLong(text);
    } catch (NumberFormatException notANumber) {
      throw new MalformedException("a RESP integer that is no number");
    }
  }
}
