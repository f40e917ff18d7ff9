import {
  FRAME_HEADER_BYTES,
  frameBytes,
  Opcode,
  OutgoingBuffer,
  ProtocolError,
  Terms,
  writeFrame,
} from '@memdb/protocol';
import test from 'ava';

const HEADER = { opcode: Opcode.set, flags: 0, correlation: 1, deadlineMs: 0, counter: 0, epoch: 0 };
const VALUES = { bound: 2 ** 52, floor: 2 ** 32 + 1, since: 0, followedUpTo: 7, follows: 5 };

test('any choice of terms is read back from the end of its frame', (t) => {
  for (let choice = 0; choice < 32; choice++) {
    const given = Object.entries(VALUES).filter((_, at) => (choice & (1 << at)) !== 0);
    const [terms, read, out] = [
      Object.assign(new Terms(), Object.fromEntries(given)),
      new Terms(),
      new OutgoingBuffer(),
    ];
    writeFrame(out, HEADER, Uint8Array.of(1, 2, 3));
    terms.appendTo(out, 0);
    Object.assign(read, VALUES);
    t.is(frameBytes(out.view, 0), FRAME_HEADER_BYTES + 3 + 8 * given.length);
    t.is(read.read(out.view, 0, out.end), FRAME_HEADER_BYTES + 3);
    t.deepEqual(read, terms);
  }
});

test('a frame that is too short for its terms is malformed', (t) => {
  const out = new OutgoingBuffer();
  writeFrame(out, { ...HEADER, flags: 256 }, new Uint8Array(7));
  t.throws(() => new Terms().read(out.view, 0, out.end), { instanceOf: ProtocolError });
});
