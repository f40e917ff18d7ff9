import { byteText, CollectionType, OutgoingBuffer, textBytes } from '@memdb/protocol';
import test from 'ava';
import { encodeRoot } from '../../src/collections/collection.js';
import { Entry } from '../../src/collections/entry.js';
import { OneKey } from '../../src/collections/one-key.js';
import { open, writeWhole } from '../../src/collections/open.js';
import { PageReader } from '../../src/collections/page-reader.js';
import { PageWriter } from '../../src/collections/page-writer.js';
import { Space } from '../../src/collections/spaces/space.js';
import type { WorkingSet } from '../../src/collections/working-set.js';
import { PageNameGenerator } from '../../src/model/page.js';
import { Span } from '../../src/model/span.js';
import { PointReads } from '../../src/redis/proposer/point-reads.js';
import { appendCommands, decodeCommands } from '../../src/redis/proposer/sent-commands.js';
import { TransactionRunner, writeReplies } from '../../src/redis/proposer/transaction-runner.js';
import { commit, locatingSource, RUNTIME, SpaceRounds, type Words } from '../collections/spaces/space-rounds.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';

/** A stored root, and its keys as a reader that decodes every page opens them. */
interface Stored {
  readonly root: string;
  readonly bodies: ReadonlyMap<string, string>;
  readonly facts: ReturnType<SpaceRounds['facts']>;
  readonly open: (pages: PageReader) => WorkingSet;
}

const spanOf = (bytes: Uint8Array): Span => new Span().pointToWholeArray(bytes);

function encoded(commands: readonly Words[], version: number): Uint8Array {
  const out = new OutgoingBuffer();
  appendCommands(
    out,
    commands.map((words) => words.map(String)),
    version,
  );
  return out.bytes.slice(0, out.end);
}

/** The reply from the stored bytes, if there is one, and that of the commands. */
function replies({ root, bodies, facts, open }: Stored, request: Uint8Array): [string | undefined, string] {
  const keys = Object.assign(open(new PageReader({ read: (name) => bodies.get(name) })), { nowMs: facts.nowMs });
  const read = { change: { value: spanOf(request) }, isInSpace: keys instanceof Space, valueBytesMax: 1 << 24 };
  const reads = new PointReads(new PageReader(locatingSource(bodies)).search);
  const reply = reads.run(spanOf(textBytes(root)), read, facts.nowMs);
  const runner = new TransactionRunner(keys, { ...facts, isReadOnly: true }, RUNTIME, true);
  const out = new OutgoingBuffer();
  writeReplies(out, runner.run(decodeCommands(spanOf(request))), runner.space, request[0] === 3 ? 3 : 2);
  return [reply && byteText(reply.subarray()), byteText(out.bytes.subarray(0, out.end))];
}

/** Some are prefixes of others, and some have bytes above 127. */
const nameOf = (random: SimRandom): string =>
  random.pick(['', 'a', 'a\xff', '\x00', 'order:'.repeat(9)]) + `${random.below(300)}`.slice(random.below(2));
const textOf = (random: SimRandom): string =>
  `${random.uint32()}\x80`.repeat(40).slice(0, random.pick([0, 3, 3, 70, 400]));

function writeOf(random: SimRandom, nowMs: number): Words {
  const [name, value, kind] = [nameOf(random), textOf(random), random.below(40)];
  if (kind < 6) return ['del', name];
  if (kind === 6) return ['set', name, 'x'.repeat(random.pick([20_000, 100_000]))];
  return kind === 7 ? ['set', name, value, 'pxat', nowMs + 5000] : ['set', name, value];
}

for (const seed of [1, 2, 3, 4])
  test(`a space answers from its stored bytes as its commands do, or leaves the request to them (${seed})`, (t) => {
    const [space, random] = [new SpaceRounds(), new SimRandom(seed)];
    const counts = { answered: 0, left: 0 };
    for (let step = 0; step < 150; step++) {
      space.format = step < 30 * (seed - 1) ? 9 : 10;
      space.nowMs += random.below(100);
      space.one(
        ...commit(['set', 'one', step], ...Array.from({ length: step % 30 }, () => writeOf(random, space.nowMs))),
      );
      if (random.chance(0.2)) space.one('sadd', nameOf(random), 'member');
      if (step === 100) space.backUp()();
      if (step === 110) t.is(typeof space.one('memdb.enqueue', 'mails', '1', 'px', 0, '', 'append'), 'string');
      const { bodies, collection, root = '' } = space;
      const facts = space.facts();
      const stored = { root, bodies, facts, open: (pages: PageReader) => new Space(pages, collection).begin(facts, 0) };
      for (let left = 20; left > 0; left--) {
        const names = ['one', nameOf(random), nameOf(random)].slice(random.below(3));
        const commands = [['memdb.versions', ...names], ...names.map((name) => ['get', name])].slice(random.below(2));
        const whole = encoded(commands, random.pick([2, 3]));
        const [direct, wanted] = replies(
          stored,
          random.chance(0.05) ? whole.slice(0, random.below(whole.length)) : whole,
        );
        counts[direct === undefined ? 'left' : 'answered']++;
        if (direct !== undefined) t.is(direct, wanted, `at step ${step}`);
      }
      space.one('dbsize');
    }
    t.not(space.collection?.jobs, undefined);
    t.true(counts.answered > 1500 && counts.left > 100, JSON.stringify(counts));
  });

for (const [type, count] of [CollectionType.hash, CollectionType.set].flatMap((one) => [3, 3000].map((n) => [one, n])))
  test(`HGET and SISMEMBER answer from the stored bytes as the commands do (type ${type}, ${count} writes)`, (t) => {
    const [random, bodies, names] = [new SimRandom(count), new Map<string, string>(), new PageNameGenerator(1, 1)];
    const pages = new PageReader(locatingSource(bodies));
    const [keys, facts] = [new OneKey(pages, Entry.absent()), new SpaceRounds().facts()];
    const members = Array.from({ length: count }, () => nameOf(random));
    const writes = members.map((one) =>
      type === CollectionType.set ? ['sadd', 'k', one] : ['hset', 'k', one, textOf(random)],
    );
    new TransactionRunner(keys, facts, RUNTIME, true).run(decodeCommands(spanOf(encoded(writes, 2))));
    const writer = new PageWriter(pages, () => names.next(), Number.POSITIVE_INFINITY);
    const collection = writeWhole(keys, writer);
    for (const { name, body } of writer.pages) bodies.set(name, body);
    const root = encodeRoot({ collection, replies: [] });
    const stored = { root, bodies, facts, open: (reader: PageReader) => open(collection, reader) };
    for (let left = 400; left > 0; left--) {
      const command = random.pick(['hget', 'sismember']);
      const request = encoded(
        [[command, 'k', random.chance(0.5) ? random.pick(members) : nameOf(random)]],
        random.pick([2, 3]),
      );
      const [direct, wanted] = replies(stored, request);
      t.is(direct, (command === 'hget') === (type === CollectionType.hash) ? wanted : undefined);
    }
  });
