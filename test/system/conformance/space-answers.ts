import { BodyWriter, decodeJobsPoll, decodeSerialRequest, encodeJobOffers, Opcode } from '@memdb/protocol';
import { Span } from '../../../src/model/span.js';
import { decodeCommands } from '../../../src/redis/proposer/sent-commands.js';
import type { FakeRequest } from '../../harness/support/fake-server.js';

// The answers of a node to the calls on a space. Text has one character for each byte.

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const array = (...items: string[]): string => `*${items.length}\r\n${items.join('')}`;
const integers = (...numbers: number[]): string[] => numbers.map((number) => `:${number}\r\n`);
const [ONE, NIL, JOB_ID] = [':1\r\n', '$-1\r\n', bulk('0123456789abcdef')];

/** A page of a range, with one row. */
export function pageOf(kind: number, name: string, value = '', isLast = true): Buffer {
  const page = new BodyWriter().u16(Number(!isLast)).u16(1).u16(kind).u16(name.length).u32(value.length);
  page.bytes(Buffer.from(name + value));
  return Buffer.from((isLast ? page : page.u32(name.length + 1).bytes(Buffer.from(`${name}\0`))).finish());
}

const REPLIES: Readonly<Record<string, string>> = {
  get: bulk('old'),
  set: '+OK\r\n',
  'memdb.versions': array(ONE),
  'memdb.range': bulk(pageOf(0, 'ticket:one').toString('latin1')),
  'memdb.lookup': bulk(pageOf(0, 'open:one', '{}').toString('latin1')),
  'memdb.guard': array(bulk('part'), bulk('summary')),
  'memdb.hold': NIL,
  'memdb.changes': array(
    bulk('AAAAAAAAAAAA'),
    ...integers(1, 0, 0),
    array(),
    array(bulk('one'), ...integers(0), bulk('old'), ...integers(1, 0)),
    ONE,
  ),
  'memdb.size': array(...integers(1, 100, 0)),
  'memdb.enqueue': JOB_ID,
  'memdb.take': array(ONE, JOB_ID, ONE, ONE, bulk(''), bulk('5')),
  'memdb.done': array(),
  'memdb.receipt': NIL,
};

/** What the fault "reply:NAME" answers. */
const FAULTY_REPLIES: Readonly<Record<string, readonly string[]>> = {
  conflict: [],
  bounds: ['-BOUNDS The number is 7. (write 1)\r\n'],
  building: ['-BUILDING ["ticket#:",0,"status"]\r\n'],
  lease: ['-LEASE It is lost. (write 0)\r\n'],
  receipt: ['-RECEIPT Another attempt has committed. (write 0)\r\n'],
  pinned: [bulk(pageOf(0, 'first', '', false).toString('latin1')), array(bulk('rest'), bulk('summary'), ONE, ONE)],
  kept: [bulk('false')],
};

/** Every other command answers 1, and each add leaves 7. */
export function commandsReply({ opcode, body }: FakeRequest, fault?: string): Uint8Array {
  const { value: bytes = new Uint8Array(0) } = decodeSerialRequest(
    body,
    new DataView(body.buffer),
    0,
    body.length,
    false,
    true,
  );
  const healthy = decodeCommands(new Span().pointToWholeArray(bytes))
    .filter(({ name }) => name !== 'memdb.unchanged')
    .map(({ name, args }) =>
      name === 'memdb.commit' ? `+OK${args.includes('memdb.add') ? ' 7' : ''}\r\n` : (REPLIES[name] ?? ONE),
    );
  const replies = fault === undefined ? healthy : FAULTY_REPLIES[fault];
  const hasWritten = opcode === Opcode.spaceExecute && fault === undefined;
  const reply = new BodyWriter().u64(2000).u32(1).u32(Number(hasWritten)).u32(replies.length);
  for (const one of replies) reply.u32(one.length).bytes(Buffer.from(one, 'latin1'));
  return reply.finish();
}

/** Offers one job of the space with this name. */
export function offerOf(space: string): Uint8Array {
  return encodeJobOffers({ offers: [{ space: Buffer.from(space).toString('latin1'), jobs: 1 }], hasMore: false });
}

/** Answers a poll for jobs as a node that has none. */
export function offerNothing(request: FakeRequest): void {
  const { body } = request;
  if (decodeJobsPoll(body, new DataView(body.buffer), 0, body.length).waitMs === 0)
    request.session.sendBody(request, encodeJobOffers({ offers: [], hasMore: false }));
}
