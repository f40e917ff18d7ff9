package memdb.client;

import java.util.ArrayList;
import java.util.List;

/** Encodes getMany, setMany and deleteMany, and decodes their replies. */
final class BatchRequests {
  /** The answer for one key. The value is null for a write, and for an absent key. */
  record Answer(byte[] value, Stamp stamp, MemDbException error) {}

  private BatchRequests() {}

  static Request<List<Answer>> getMany(int level, List<byte[]> keys) {
    return ofKeys(Wire.GET_MANY, Request.Kind.READ, level, keys);
  }

  static Request<List<Answer>> deleteMany(int level, List<byte[]> keys) {
    return ofKeys(Wire.DELETE_MANY, Request.Kind.WRITE, level, keys);
  }

  private static Request<List<Answer>> ofKeys(int opcode, Request.Kind kind, int level, List<byte[]> keys) {
    int length = 4;
    for (byte[] key : keys) length += 2 + key.length;
    BodyWriter body = new BodyWriter(length).u8(level).u8(0).u16(keys.size());
    for (byte[] key : keys) body.u16(key.length).bytes(key);
    return new Request<>(opcode, kind, body.finish(), null, frame -> answers(frame, keys.size()));
  }

  static Request<List<Answer>> setMany(int level, List<byte[]> keys, List<byte[]> values, Expiry expiry) {
    int length = 4 + expiry.bytes();
    for (int at = 0; at < keys.size(); at++) length += 8 + keys.get(at).length + values.get(at).length;
    BodyWriter body = expiry.writeTo(new BodyWriter(length).u8(level).u8(expiry.option()).u16(keys.size()));
    for (int at = 0; at < keys.size(); at++) {
      body.u16(keys.get(at).length).u16(0).u32(values.get(at).length).bytes(keys.get(at)).bytes(values.get(at));
    }
    return new Request<>(Wire.SET_MANY, Request.Kind.WRITE, body.finish(), null, frame -> answers(frame, keys.size()));
  }

  static List<Answer> answers(Frame frame, int asked) {
    BodyReader body = frame.body();
    int count = body.u16();
    body.zeros(2);
    if (count != asked) throw new MalformedException(count + " answers to a batch of " + asked);
    List<Answer> answers = new ArrayList<>(count);
    for (int read = 0; read < count; read++) {
      long kind = body.u32();
      if (kind > 2) throw new MalformedException("an item of kind " + kind);
      if (kind == 2) {
        answers.add(new Answer(null, null, body.error()));
        continue;
      }
      Stamp stamp = body.stamp();
      byte[] value = kind == 0 && frame.opcode() == Wire.GET_MANY ? body.bytes(body.u32()) : null;
      answers.add(
          new Answer(value, stamp, kind == 1 && frame.opcode() == Wire.DELETE_MANY ? LockRequests.keyHoldsLock() : null));
    }
    return body.finish(answers);
  }
}
