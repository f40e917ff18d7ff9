package memdb.client;

import java.util.Arrays;
import java.util.Comparator;
import java.util.function.Function;

/** How the elements of a collection appear to the program. With {@code order}, a map or set finds equal arrays. */
record Elements<T>(Function<T, byte[]> encode, Function<byte[], T> decode, Comparator<T> order) {
  static final Elements<String> TEXT = new Elements<>(Arguments::bytes, Arguments::text, Comparator.naturalOrder());
  static final Elements<byte[]> BYTES = new Elements<>(bytes -> bytes, bytes -> bytes, Arrays::compareUnsigned);
}
