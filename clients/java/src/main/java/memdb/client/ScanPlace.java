package memdb.client;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** The cursor of a scan (protocol/PROTOCOL.md#scans), and the bytes of the request for the page that begins there. */
record ScanPlace(int partition, long position, byte[] lastKey) {
  static final ScanPlace START = new ScanPlace(0, 0, new byte[0]);

  /** {@code next} is null after the last page. */
  record Page(List<byte[]> keys, ScanPlace next) {}

  Request<Page> request(int opcode, byte[] prefix) {
    byte[] body = new BodyWriter(12 + prefix.length + lastKey.length)
        .u32(partition).u32(position).u16(prefix.length).u16(lastKey.length).bytes(prefix).bytes(lastKey)
        .finish();
    return new Request<>(opcode, Request.Kind.QUESTION, body, Request.Target.partition(partition), ScanPlace::page);
  }

  boolean isBehind(ScanPlace other) {
    if (partition != other.partition) return partition > other.partition;
    return position != other.position ? position > other.position : Arrays.compareUnsigned(lastKey, other.lastKey) > 0;
  }

  private static Page page(Frame frame) {
    BodyReader body = frame.body();
    boolean isEnd = body.flag();
    body.zeros(1);
    int lastKeyBytes = body.u16();
    long partition = body.u32();
    if (partition > Wire.PARTITIONS_MAX) throw new MalformedException("the partition " + partition);
    long position = body.u32();
    long count = body.u32();
    ScanPlace next = new ScanPlace((int) partition, position, body.bytes(lastKeyBytes));
    List<byte[]> keys = new ArrayList<>();
    for (long read = 0; read < count; read++) keys.add(body.bytes(body.u16()));
    return body.finish(new Page(keys, isEnd ? null : next));
  }
}
