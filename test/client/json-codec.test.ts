import { randomUUID } from 'node:crypto';
import { runInNewContext } from 'node:vm';
import type { StandardSchema } from '@memdb/client';
import { JsonCodec } from '@memdb/client/parts/databases/json-codec.js';
import test from 'ava';
import * as fc from 'fast-check';
import { z } from 'zod';

const cents = z.number().transform((euros) => euros * 100);
const id = z.uuid().default(() => randomUUID());

/** The JSON that an update of `stored` writes. */
async function updated<Output>(
  schema: StandardSchema<unknown, Output> | undefined,
  stored: unknown,
  change: (value: Output) => unknown,
): Promise<string> {
  const codec = new JsonCodec(schema);
  const opened = await codec.open(Buffer.from(typeof stored === 'string' ? stored : JSON.stringify(stored)));
  const { text, value } = await opened.encode(change(opened.value as Output));
  if (JSON.stringify(await codec.decode(Buffer.from(text))) !== JSON.stringify(value))
    throw new Error(`${text} does not read as the update's result`);
  return text;
}

const REFUSED = { code: 'bad-request', message: /^update has stored nothing/ };

test('an update keeps the JSON of hidden, transformed and unchanged fields', async (t) => {
  const schema = z.object({ price: cents, at: z.coerce.date(), inner: z.object({ n: z.int() }), visits: z.int() });
  const stored = '{"plan":1.0,"price":3.50,"at":5,"inner":{"__proto__":{"a": 1},"n":1},"visits":1}';
  t.is(await updated(schema, stored, (value) => ({ ...value, visits: 2 })), stored.replace('s":1', 's":2'));
  t.is(await updated(schema, stored, (value) => value), stored);
  const mutated = await updated(schema, stored, (value) => {
    value.inner.n++;
    value.at.setTime(6);
    return value;
  });
  t.is(mutated, stored.replace('"n":1', '"n":2').replace(':5,', ':"1970-01-01T00:00:00.006Z",'));
  t.is(await updated<object>(undefined, '{"a": 1.0, "b": 1}', (value) => ({ ...value, b: 2 })), '{"a":1.0,"b":2}');
});

test('an update removes what its function removes, and takes a changed field as input', async (t) => {
  const schema = z.object({ price: cents, note: z.string().optional(), n: z.int().optional() });
  const stored = { price: 3, note: 'x', hidden: true };
  t.is(await updated(schema, stored, () => ({ price: 4 })), '{"price":4,"hidden":true}');
  t.is(
    await updated(schema, stored, ({ price }) => ({ price: price / 100, note: undefined, n: 1 })),
    '{"price":3,"hidden":true,"n":1}',
  );
  await t.throwsAsync(
    updated(schema, stored, (value) => ({ ...value, n: Number.NaN })),
    { message: /NaN in "n"/ },
  );
  await t.throwsAsync(
    updated(schema, stored, () => ({ price: 'x' })),
    { code: 'bad-request', message: /price: / },
  );
  await t.throwsAsync(
    updated(schema, stored, (value) => Object.assign(value, { self: value })),
    { code: 'bad-request' },
  );
});

test('an update leaves what the schema has turned into another type', async (t) => {
  const tags = z.array(z.string()).transform((all) => new Set(all));
  const schema = z.object({ tags, big: z.coerce.bigint().optional(), n: z.int() });
  const codec = new JsonCodec(schema);
  const open = () => codec.open(Buffer.from('{"tags":["a"],"big":"7","n":1}'));
  const first = await open();
  t.is((await first.encode({ ...first.value, n: 2 } as never)).text, '{"tags":["a"],"big":"7","n":2}');
  const second = await open();
  second.value?.tags.add('b');
  t.throws(() => second.encode(second.value as never), { message: /this Set in "tags"/ });
});

test('an update of a schema that renames fields works with either names, or is refused', async (t) => {
  const schema = z
    .object({ first_name: z.string(), nick_name: z.string().optional(), visits: z.int() })
    .transform(({ first_name, nick_name, visits }) => ({ first: first_name, nick: nick_name, visits }));
  const stored = { first_name: 'A', nick_name: 'a', visits: 1, plan: 'paid' };
  const check = async (change: (value: z.output<typeof schema>) => unknown, expected: object) =>
    t.deepEqual(JSON.parse(await updated(schema, stored, change)), expected);
  await check((user) => ({ ...user, visits: 2 }), { ...stored, visits: 2 });
  await check(({ first, nick }) => ({ first_name: `${first}B`, nick_name: nick, visits: 1 }), {
    ...stored,
    first_name: 'AB',
  });
  await check(({ first }) => ({ first_name: first, visits: 1 }), { first_name: 'A', visits: 1, plan: 'paid' });
  await check(({ first }) => ({ first, visits: 1 }), { first_name: 'A', visits: 1, plan: 'paid' });
  await t.throwsAsync(
    updated(schema, stored, (user) => ({ ...user, first: 'B' })),
    REFUSED,
  );
});

test('a field that the function removes does not come back from its former name', async (t) => {
  const schema = z
    .object({ id, nick: z.string().optional(), alias: z.string().optional() })
    .transform(({ nick, alias, ...rest }) => ({ ...rest, alias: alias ?? nick }));
  for (const stored of [{ nick: 'old' }, { nick: 'old', alias: 'new' }]) {
    const text = await updated(schema, { plan: 'paid', ...stored }, (user) => ({ ...user, alias: undefined }));
    t.deepEqual(Object.keys(JSON.parse(text)), ['plan', 'id']);
  }
  const lowered = z.record(z.string().toLowerCase(), z.int());
  t.false('A' in JSON.parse(await updated(lowered, { A: 1, B: 2 }, ({ b }) => ({ b }))));
});

test('a computed field follows an update, and a stored one that would read differently refuses it', async (t) => {
  const line = z.object({ price: z.number(), count: z.int() });
  const totalled = line.transform((one) => ({ ...one, total: one.price * one.count }));
  t.is(await updated(totalled, { price: 2, count: 1 }, (one) => ({ ...one, count: 3 })), '{"price":2,"count":3}');
  const loose = line.loose().transform((one) => ({ ...one, total: one.price * one.count }));
  t.is(
    await updated(loose, { price: 2, count: 1, total: 2 }, (one) => ({ ...one, count: 3 })),
    '{"price":2,"count":3,"total":6}',
  );
  t.is(
    await updated(totalled, { price: 2, count: 1, total: 'of another program' }, (one) => ({ ...one, count: 3 })),
    '{"price":2,"count":3,"total":"of another program"}',
  );
  await t.throwsAsync(
    updated(totalled, { price: 2, count: 1, total: 2 }, (one) => ({ ...one, count: 3, total: 9 })),
    REFUSED,
  );
  const coupled = line.transform((one) => ({ ...one, price: one.price * one.count }));
  await t.throwsAsync(
    updated(coupled, { price: 2, count: 1 }, (one) => ({ ...one, count: 3 })),
    REFUSED,
  );
});

test('an update stores the defaults that its function has seen, and those of what it adds', async (t) => {
  const schema = z.object({
    id,
    lines: z.array(z.object({ id, n: z.int() })),
    rate: z.number().default(3).pipe(cents),
  });
  let seen: unknown[] = [];
  const text = await updated(schema, { lines: [{ n: 1 }] }, (order) => {
    seen = [order.id, order.lines[0].id];
    return { ...order, lines: [...order.lines, { n: 2 }] };
  });
  const { id: ofOrder, lines, rate } = JSON.parse(text);
  t.deepEqual([ofOrder, lines[0].id, typeof lines[1].id, rate], [...seen, 'string', undefined]);
  const union = z.discriminatedUnion('is', [
    z.object({ is: z.literal('a'), n: z.int().default(1) }),
    z.object({ is: z.literal('b'), n: z.int() }),
  ]);
  t.is(await updated(union, { is: 'a' }, (one) => ({ ...one, is: 'b' })), '{"is":"b","n":1}');
});

const Line = z.object({ sku: z.string(), price: cents, count: z.int() });
const Cart = z.object({ lines: z.array(Line), saved: z.array(Line).optional() });

test('the elements of an array keep their JSON however an update moves, copies and changes them', async (t) => {
  const line = fc.record({ sku: fc.constantFrom(...'abcdefg'), price: fc.nat(3), count: fc.nat(2) });
  const lines = fc.uniqueArray(line, { selector: ({ sku }) => sku });
  const edits = fc.array(fc.record({ copies: fc.boolean(), counts: fc.boolean(), rank: fc.nat(5) }), { minLength: 7 });
  const property = fc.property(lines, edits, async (given, plan) => {
    const stored = given.map((one) => ({ ...one, note: one.sku }));
    const rearrange = <Item extends { count: number }>(items: Item[]): Item[] =>
      items
        .map((item, at) => ({ item: plan[at].copies ? { ...item } : item, ...plan[at] }))
        .filter(({ rank }) => rank !== 0)
        .sort((one, other) => one.rank - other.rank)
        .map(({ item, counts }) => Object.assign(item, { count: item.count + Number(counts) }));
    const text = await updated(Cart, { lines: stored }, (cart) => ({ lines: rearrange(cart.lines) }));
    return text === JSON.stringify({ lines: rearrange(stored) });
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 200 }));
});

test('a new element gets no hidden field of an old one, and a moved one keeps its own', async (t) => {
  const [a, b] = ['a', 'b'].map((sku) => ({ sku, price: 3, count: 1, note: sku }));
  const c = { sku: 'c', price: 5, count: 1 };
  const cart = (change: (value: z.output<typeof Cart>) => unknown) => updated(Cart, { lines: [a, b] }, change);
  t.is(await cart(({ lines }) => ({ lines: [lines[1], c] })), JSON.stringify({ lines: [b, c] }));
  t.is(
    await cart(({ lines }) => ({ lines: [lines[1]], saved: [lines[0]] })),
    JSON.stringify({ lines: [b], saved: [a] }),
  );
  await t.throwsAsync(
    cart(({ lines }) => ({ lines: [lines[0], c] })),
    REFUSED,
  );
  const withIds = z.array(z.object({ id: z.int(), n: z.int() }));
  t.is(await updated(withIds, [{ id: 1, n: 1, note: 'x' }], () => [{ id: 2, n: 1 }]), '[{"id":2,"n":1}]');
  const points = [1, 2, 3].map((x) => ({ x, y: x }));
  t.deepEqual(
    JSON.parse(await updated(z.array(z.object({ x: z.int() })), points, (all) => all.map(({ x }) => ({ x: x + 1 })))),
    points.map(({ x, y }) => ({ x: x + 1, y })),
  );
  t.is(await updated(z.array(cents), [1, 2, 3], (all) => [...all.reverse(), 4]), '[3,2,1,4]');
});

test('copies without an id keep their JSON when they are moved, or their text changes', async (t) => {
  const lines = z.array(z.object({ price: cents, n: z.int(), state: z.string().optional() }));
  const stored = [1, 2, 3].map((n) => ({ price: n, n }));
  const moved = (all: z.output<typeof lines>) => all.map((one) => ({ ...one, n: 10 - one.n })).reverse();
  t.is(await updated(lines, stored, moved), JSON.stringify(moved(stored)));
  const staged = stored.map((one) => ({ ...one, state: 'abc'[one.price - 1], n: 0 }));
  const advanced = (all: z.output<typeof lines>) => all.map((one, at) => ({ ...one, state: 'bcd'[at] }));
  t.is(await updated(lines, staged, advanced), JSON.stringify(advanced(staged)));
  const hiding = stored.map((one) => ({ ...one, note: one.n }));
  await t.throwsAsync(updated(lines, hiding, moved), REFUSED);
});

test('a change to private fields or to bytes is not taken for none', async (t) => {
  class Money {
    readonly #cents: number;
    constructor(amount: number) {
      this.#cents = amount;
    }
    get cents(): number {
      return this.#cents;
    }
  }
  const schema = z.object({
    price: z.int().transform((amount) => new Money(amount)),
    photo: z.string().transform((text) => Uint8Array.from(Buffer.from(text))),
    n: z.int(),
  });
  const stored = { price: 3, photo: 'abc', n: 1 };
  t.is(await updated(schema, stored, (one) => ({ ...one, n: 2 })), JSON.stringify({ ...stored, n: 2 }));
  for (const change of [{ price: new Money(4) }, { photo: Uint8Array.of(97, 98, 100) }])
    await t.throwsAsync(
      updated(schema, stored, (one) => ({ ...one, ...change })),
      { code: 'bad-request' },
    );
});

test('a large record takes no more validations than a small one', async (t) => {
  let validations = 0;
  const counted = <Schema extends z.ZodType>(schema: Schema) => schema.refine(() => ++validations);
  const record = (value: unknown) => Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`k${at}`, value]));
  const items = counted(z.record(z.string(), z.object({ id })));
  t.is(`${new JsonCodec(items).encode(record({}) as never)}`.match(/"id"/g)?.length, 300);
  const prices = counted(z.record(z.string(), cents));
  t.is(await updated(prices, record(1), () => record(2)), JSON.stringify(record(2)));
  t.true(validations < 20, `${validations}`);
});

test('a generated default that a sorted array cannot store is not passed over in silence', async (t) => {
  const sorted = z.array(z.object({ id, n: z.int() })).transform((all) => all.toSorted((a, b) => a.n - b.n));
  await t.throwsAsync(
    updated(sorted, [{ id: randomUUID(), n: 2 }], (all) => [...all, { n: 1 }]),
    REFUSED,
  );
});

test('an array that its schema sorts can be updated, and one that it filters cannot', async (t) => {
  const sorted = z
    .array(z.object({ name: z.string() }))
    .transform((all) => all.toSorted((a, b) => a.name.localeCompare(b.name)));
  const [a, b, c] = [...'abc'].map((name) => ({ name, note: name }));
  t.is(await updated(sorted, [c, b], (all) => [all[0], a]), JSON.stringify([b, a]));
  const names = z.array(z.string()).transform((all) => [...new Set(all)].sort());
  t.is(await updated(names, ['c', 'b', 'c'], (all) => [...all, 'a']), '["b","c","a"]');
  const filtered = z.array(z.int()).transform((all) => all.filter((n) => n > 0));
  await t.throwsAsync(
    updated(filtered, [0, 1], (all) => [...all, 2]),
    REFUSED,
  );
});

test('set stores the input and the defaults that the schema takes, and nothing that it computes', (t) => {
  const stored = <Input>(schema: StandardSchema<Input, unknown>, value: Input) => new JsonCodec(schema).encode(value);
  const at = z.number().default(() => 5);
  t.is(stored(z.object({ price: cents, at }), { price: 3 }), '{"price":3,"at":5}');
  t.is(stored(z.object({ at: at.transform((ms) => new Date(ms)) }), {}), '{"at":5}');
  t.is(stored(z.object({ at: z.coerce.date().default(() => new Date(5)) }), {}), '{"at":"1970-01-01T00:00:00.005Z"}');
  t.is(stored(z.array(z.object({ at })), [{}, { at: 1 }, {}]), '[{"at":5},{"at":1},{"at":5}]');
  t.is(
    stored(
      z.object({ a: z.int() }).transform(({ a }) => ({ b: a })),
      { a: 1 },
    ),
    '{"a":1}',
  );
  const secret = z.object({ code: z.string(), n: z.int().default(1) });
  t.is(
    stored(z.array(secret.transform((one) => ({ ...one, plain: atob(one.code) }))), [{ code: 'YQ==' }]),
    '[{"code":"YQ==","n":1}]',
  );
  t.is(stored(z.object({ at: at.pipe(cents) }), {}), '{}');
  const trimmed = z.preprocess((text?: string) => text?.trim(), z.string().default('x'));
  t.is(stored(z.object({ trimmed }), {} as never), '{"trimmed":"x"}');
  const byTime = z.array(z.object({ n: z.int(), at })).transform((all) => all.toSorted((a, b) => a.n - b.n));
  t.is(stored(byTime, [{ n: 2 }, { n: 1, at: 7 }]), '[{"n":2},{"n":1,"at":7}]');
  t.throws(() => stored(z.object({ at: z.date().default(() => new Date()) }), {}), {
    code: 'bad-request',
    message: /default of "at" cannot be stored/,
  });
});

test('an update refuses a change to a computed field, also if the schema passes unknown fields on', async (t) => {
  const order = z.looseObject({ net: z.number() }).transform((one) => ({ ...one, total: one.net * 2 }));
  for (const stored of [{ net: 50 }, { net: 50, total: 100 }])
    await t.throwsAsync(
      updated(order, stored, (one) => ({ ...one, total: 80 })),
      REFUSED,
    );
});

test('an asynchronous schema has its defaults stored too', async (t) => {
  const schema = z.object({ id, n: z.int() }).refine(async ({ n }) => n > 0);
  t.deepEqual(Object.keys(JSON.parse(await new JsonCodec(schema).encode({ n: 1 }))), ['n', 'id']);
  t.regex(await updated(schema, { n: 1, x: 1 }, (one) => ({ ...one, n: 2 })), /^{"n":2,"x":1,"id":"/);
});

test('a default inside a default is stored, and so are a caught and a coerced one', async (t) => {
  const schema = z.object({
    meta: z.object({ createdAt: z.number().default(() => 5) }).prefault({}),
    seenAt: z.number().catch(() => 6),
    isOn: z.coerce.boolean().default(true),
  });
  const expected = '{"meta":{"createdAt":5},"seenAt":6,"isOn":true}';
  t.is(await new JsonCodec(schema).encode({} as never), expected);
  t.is(await updated(schema, {}, (value) => value), expected);
});

test("a schema's checks see only what the program or the schema itself has supplied", async (t) => {
  const seen = new Set<unknown>();
  const isKnown = async (region: unknown) => seen.add(region);
  for (const field of [z.coerce.string(), z.custom<string>()]) {
    const schema = z.object({ region: field.default('eu').refine(isKnown), price: cents.optional() });
    t.is(await new JsonCodec(schema).encode({}), '{"region":"eu"}');
    t.is(await updated(schema, { price: 1 }, (one) => ({ ...one, price: 2 })), '{"price":2,"region":"eu"}');
  }
  t.deepEqual([...seen], ['eu']);
});

test('a field that the schema computes anew at each read keeps no default from being stored', async (t) => {
  for (const readsForEachTick of [1, 2, 3, 5, 7]) {
    let reads = 0;
    const schema = z
      .object({ id, n: z.int() })
      .transform((one) => ({ ...one, age: Math.floor(reads++ / readsForEachTick) }));
    const codec = new JsonCodec(schema);
    let text = await codec.encode({ n: 0 });
    const first = JSON.parse(text).id;
    for (let n = 1; n < 8; n++) {
      const opened = await codec.open(Buffer.from(text));
      ({ text } = await opened.encode({ ...opened.value, n }));
      t.like(JSON.parse(text), { id: first ?? 'stored', n });
    }
  }
});

test('a changed field that the schema normalizes is stored as given', async (t) => {
  const schema = z.object({ role: z.string().toLowerCase().default('user') });
  t.is(await updated(schema, { role: 'admin' }, () => ({ role: 'USER' })), '{"role":"USER"}');
  const note = z.object({ note: z.string().trim().default(''), tags: z.array(z.string().trim()).default(['']) });
  const migrating = z.preprocess((old) => structuredClone(old), note);
  for (const turningBack of [note, migrating, note.readonly()])
    for (const before of [{}, { note: '', tags: [''] }]) {
      const text = await updated(turningBack, before, () => ({ note: ' ', tags: [' '] }));
      t.is(text, '{"note":" ","tags":[" "]}', 'also if it becomes the default again');
    }
});

test('a Date under z.date() is refused with the way out, and issues of null are none', async (t) => {
  const schema = z.object({ log: z.array(z.object({ at: z.date().optional() })) });
  const advice = { code: 'bad-request', message: /log\.0\.at: .* z\.coerce\.date\(\)/ };
  t.throws(() => new JsonCodec(schema).encode({ log: [{ at: new Date() }] }), advice);
  await t.throwsAsync(
    updated(schema, { log: [] }, () => ({ log: [{ at: new Date() }] })),
    advice,
  );
  const lenient = { '~standard': { validate: (value: unknown) => ({ value, issues: null as never }) } };
  t.is(new JsonCodec(lenient).encode(1), '1');
});

const V1 = z.object({ version: z.literal(1), title: z.string(), owner: z.string(), price: z.number() });
const V2 = V1.omit({ owner: true }).extend({
  version: z.literal(2),
  owners: z.array(z.string()),
  level: z.int().optional(),
  due: z.string().optional(),
});
const upgrade = ({ title, owner, price }: Omit<z.output<typeof V1>, 'version'>) => ({
  version: 2 as const,
  title,
  price: price * 100,
  owners: [owner],
  level: 3,
});
const OLD = { version: 1, title: 'printer', owner: 'ada', price: 2 };

test('an update of an old version reads back with its change, however the schema upgrades it', async (t) => {
  const schemas = {
    union: z.union([V2, V1.transform(upgrade)]),
    strict: z.union([V2.strict(), V1.strict().transform(upgrade)]),
    discriminated: z
      .discriminatedUnion('version', [V1, V2])
      .transform((one) => (one.version === 1 ? upgrade(one) : one)),
    byVersion: z.preprocess((one: typeof OLD) => (one.version === 1 ? upgrade(one) : one), V2),
    byField: z.preprocess((one: typeof OLD) => ('owner' in one ? upgrade(one) : one), V2),
    caught: V2.catch(upgrade(OLD)),
    asynchronous: z.union([V2, V1.transform(async (one) => upgrade(one))]),
  };
  const changes = [
    { level: 1 },
    { level: undefined },
    { owners: ['ada', 'bob'] },
    { owners: [] },
    { price: 500 },
    { due: 'May' },
    { title: 'x' },
  ];
  for (const [name, schema] of Object.entries(schemas))
    for (const change of changes) {
      const text = await updated<object>(schema, OLD, (one) => ({ ...one, ...change }));
      const expected = JSON.parse(JSON.stringify({ ...upgrade(OLD), ...change }));
      t.deepEqual(await schema.parseAsync(JSON.parse(text)), expected, `${name}: ${text}`);
    }
  const hiding = await updated(schemas.union, { ...OLD, plan: 'paid' }, (one) => ({ ...one, level: 1 }));
  t.like(JSON.parse(hiding), { version: 2, level: 1, plan: 'paid' });
});

test('an update of an old version is refused if the new version would convert the result again', async (t) => {
  for (const price of [cents, z.number().transform((ms) => new Date(ms)), z.number().transform((n) => new Set([n]))]) {
    const next = V2.extend({ price });
    const schema = z.union([next, V1.transform((one) => next.parse(upgrade(one)))]);
    for (const change of [{ level: 1 }, { due: 'May' }])
      await t.throwsAsync(
        updated(schema, OLD, (one) => ({ ...one, ...change })),
        REFUSED,
      );
    t.like(JSON.parse(await updated(schema, OLD, (one) => ({ ...one, title: 'x' }))), { ...OLD, title: 'x' });
  }
});

test('an object that shows no fields is not stored as an empty one', async (t) => {
  class Secret {
    readonly #text = 'x';
    show() {
      return this.#text;
    }
  }
  class Empty {}
  const secret = new (class extends Secret {})();
  for (const schema of [undefined, z.any()]) {
    const codec = new JsonCodec(schema);
    for (const inner of [secret, Promise.resolve(1), new AbortController(), new Error('x')]) {
      t.throws(() => codec.encode({ inner }), { code: 'bad-request', message: /in "inner"/ });
      await t.throwsAsync(
        updated(schema, { inner: {} }, () => ({ inner })),
        { code: 'bad-request' },
      );
    }
    t.is(codec.encode([{}, new Empty(), Object.create(null), runInNewContext('({})')]), '[{},{},{},{}]');
  }
});
