package memdb.client;

import java.util.Arrays;
import java.util.Comparator;
import java.util.function.Function;

/** How the elements of a collection appear to the program. With {@code order}, a map or set finds equal arrays. */
record Elements<T>(
    Function<T, byte[]> name, Function<T, byte[]> value, Function<T, byte[]> compared, Function<byte[], T> decode,
    Comparator<T> order) {
  static final Elements<String> TEXT = new Elements<>(
      Arguments::bytes, Arguments::valueBytes, Arguments::comparedBytes, Arguments::text, Comparator.naturalOrder());
  static final Elements<byte[]> BYTES =
      new Elements<>(byte[]::clone, byte[]::clone, byte[]::clone, bytes -> bytes, Arrays::compareUnsigned);
}
