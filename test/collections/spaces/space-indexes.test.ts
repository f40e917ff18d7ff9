import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { encodeField } from '../../../src/collections/spaces/index-fields.js';
import { memberOf, membersOf } from '../../../src/collections/spaces/json-members.js';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';
import { commit, type Plain, pageOf, preview, rangeWord, SpaceRounds, type Words } from './space-rounds.js';

const bytesOf = (text: string) => Buffer.from(text).toString('latin1');
const BY_STATUS = '["t:",0,"status","at.n"]';
const BY_EMAIL = '["t:",1,"email"]';
const row = (fields: object) => bytesOf(JSON.stringify(fields));
const idOf = (position: string) => position.slice(position.lastIndexOf(':') + 1);

function lookup(definition: string, values: unknown[] = [], { start = '', end = '', ...request }: Plain = {}): Words {
  return [
    'memdb.lookup',
    rangeWord(request),
    definition,
    start,
    end,
    ...values.map((value) => bytesOf(JSON.stringify(value))),
  ];
}

function idsOf(space: SpaceRounds, ...query: Parameters<typeof lookup>): string[] | string {
  const reply = space.one(...lookup(...query));
  return typeof reply === 'string' ? reply : pageOf(reply).rows.map(([position]) => idOf(position));
}

function build(space: SpaceRounds, definition: string): void {
  while (space.one('memdb.build', definition) === 0);
}

test('the scanner accepts what JSON.parse accepts, and finds the same members', (t) => {
  const random = new SimRandom(1);
  const pieces = [
    ...'{}[]:,"\\ \n1-.e0',
    '"a"',
    '"b":',
    '"\\u0061":',
    'true',
    'null',
    '{"a":',
    '[]',
    '{}',
    '\\n',
    '\x01',
    '1e5',
  ];
  const valid = [
    '{"a":{"b":[1,{"a":2}]},"b" : "x\\"" , "a":-0.5e+3}',
    '{ "b":[[],{},[[null]]],"\\u0061":false }',
    '{}',
  ];
  let objects = 0;
  for (let left = 30_000; left > 0; left--) {
    const text = [...random.pick(valid)];
    for (let edits = random.below(3); edits > 0; edits--)
      text.splice(random.below(text.length + 1), random.below(2), ...(random.chance(0.7) ? [random.pick(pieces)] : []));
    const json = text.join('');
    let parsed: Plain;
    try {
      parsed = JSON.parse(json);
    } catch {}
    const wanted = parsed?.constructor === Object ? [parsed.a, parsed.b] : undefined;
    const members = membersOf(json);
    const found =
      members && ['a', 'b'].map((name) => memberOf(json, members, name)).map((one) => one && JSON.parse(one));
    if (!isDeepStrictEqual(found, wanted)) return t.deepEqual(found, wanted, json);
    objects += Number(wanted !== undefined);
  }
  return t.true(objects > 5000 && objects < 25_000);
});

test('fields sort by type and value, and none begins with another', (t) => {
  const long = 'x'.repeat(256);
  const ascending = [
    ['null', '[1]', '{"a":1}', undefined],
    ['false'],
    ['true'],
    ['-1e999'],
    ['-9007199254740993'],
    ['-9007199254740992', '-9.007199254740992e15'],
    ['-1'],
    ['0', '-0', '0.0'],
    ['0.5', '5e-1'],
    ['9007199254740991'],
    ['9007199254740992'],
    ['9007199254740993'],
    ['999999999999999999999'],
    ['1e21', '1000000000000000000000'],
    ['""'],
    ['"\\u0000"'],
    ['"\\u0001"'],
    ['"2027-01-01"'],
    ['"2027-01-01T10:00:00"'],
    ['"2027-01-01T10:00:00Z"', '"2027-01-01T10:00Z"', '"2027-01-01T11:30:00.000+01:30"', '"2026-12-31 23:00:00-11:00"'],
    ['"2027-01-01T10:00:00.05Z"', '"2027-01-01T11:00:00.05+01:00[Europe/Paris]"'],
    ['"2027-01-01T10:00:00.5Z"', '"2027-01-01T10:00:00.500000000Z"'],
    ['"2027-01-01T10:00:10Z"'],
    ['"a"', '"\\u0061"'],
    ['"ab"'],
    [`"${long}"`],
    [`"${long}a"`],
    [bytesOf('"é"'), '"\\u00e9"'],
    ['"\\ud83d"'],
    ['"\\ud83e"'],
    [bytesOf('"😀"'), '"\\ud83d\\ude00"'],
  ].map((same) => same.map(encodeField));
  for (const [at, [field, ...same]] of ascending.entries()) {
    for (const other of same) t.is(other, field);
    for (const [later] of ascending.slice(at + 1)) t.true(field < later && !later.startsWith(field), `${at}`);
  }
  t.not(encodeField(`"${long}a"`), encodeField(`"${long}b"`));
  // Stored entries have these bytes.
  t.is(
    Buffer.from(['null', 'true', '-2', '"a"'].map(encodeField).join(''), 'latin1').toString('hex'),
    '010201033fffffffffffffff046100',
  );
});

for (const seed of [1, 2, 3])
  test(`an index equals a scan under random writes, builds, prunes, expiry and restores (${seed})`, (t) => {
    const [space, random] = [new SpaceRounds(), new SimRandom(seed)];
    const rowsOf = () =>
      pageOf(space.one('memdb.range', rangeWord({ prefix: 't:' }))).rows.flatMap(([name, value]) =>
        /^t:[^:]*$/.test(name) && value.startsWith('{') && value.endsWith('}')
          ? { id: name.slice(2), ...JSON.parse(value) }
          : [],
      );
    const emailsOf = (rows: Plain[]) => Map.groupBy(rows, ({ email }) => email);
    const write = (): Words => {
      const name = random.pick(['t:', 't:', 't:', 't:1:', 'u:']) + random.below(120);
      const email = random.chance(0.3) ? undefined : `${random.below(300)}@`;
      const fields = { status: random.pick(['open', 'closed', undefined]), at: { n: random.below(9) }, email };
      const value = random.chance(0.05) ? 'no JSON' : row({ ...fields, text: '.'.repeat(random.pick([0, 300])) });
      if (random.chance(0.25)) return ['del', name];
      return random.chance(0.1) ? ['set', name, value, 'px', 1 + random.below(300)] : ['set', name, value];
    };
    const seen = { queries: 0, duplicates: 0, building: 0, held: 0, failed: 0 };
    let restore = space.backUp();
    let guarded: { guard: string[]; rows: unknown; query: Words } | undefined;
    for (let step = 0; step < 700; step++) {
      const choice = random.below(100);
      if (choice < 2) space.one('memdb.prune', 't:', random.pick([BY_EMAIL, BY_STATUS]));
      else if (choice < 3) restore = space.backUp();
      else if (choice < 4) restore();
      else if (choice < 8) space.nowMs += 100;
      else if (choice < 14) space.one(...commit(['memdb.define', BY_STATUS], write()));
      else if (choice < 17) build(space, random.pick([BY_EMAIL, BY_STATUS]));
      else {
        const isUnique = Array.isArray(idsOf(space, BY_EMAIL)) && space.one('memdb.indexes').flat().includes(BY_EMAIL);
        const [before, { root }] = [emailsOf(rowsOf()), space];
        const reply = space.one(...commit(...Array.from({ length: 1 + random.below(5) }, write)));
        if (reply !== 'OK') t.is(space.root, root);
        seen.duplicates += Number(reply.startsWith('DUPLICATE'));
        for (const [email, rows] of isUnique ? emailsOf(rowsOf()) : [])
          if (email !== undefined && rows.length > 1)
            t.true(rows.every(({ id }) => before.get(email)?.some((old) => old.id === id)));
      }
      if (guarded !== undefined) {
        const [page] = space.run(['memdb.unchanged', ...guarded.guard], guarded.query);
        if (page !== undefined) t.deepEqual(pageOf(page).rows, guarded.rows);
        seen[page === undefined ? 'failed' : 'held']++;
      }
      const [status, start, isReverse] = [random.pick(['open', null]), random.below(9), random.chance(0.5)];
      const query = lookup(BY_STATUS, [status], { start: `${start}`, isReverse, limit: random.pick([3, 1000]) });
      const [page, guard] = space.run(query, ['memdb.guard']);
      guarded = typeof page === 'string' ? undefined : { guard, query, rows: pageOf(page).rows };
      seen[guarded ? 'queries' : 'building']++;
      if (guarded === undefined) continue;
      const wanted = rowsOf()
        .filter((one) => (one.status ?? null) === status && one.at.n >= start)
        .sort((one, other) => (one.at.n - other.at.n || (one.id < other.id ? -1 : 1)) * (isReverse ? -1 : 1));
      t.deepEqual(
        idsOf(space, BY_STATUS, [status], { start: `${start}`, isReverse }),
        wanted.map(({ id }) => id),
      );
      t.is(space.one('memdb.count', BY_STATUS, start, '', JSON.stringify(status)), wanted.length);
    }
    t.true(
      Object.values(seen).every((count) => count >= 10),
      JSON.stringify(seen),
    );
  });

test('a duplicate writes nothing and names both rows, two rows can swap, and nulls and expired rows are no rivals', (t) => {
  const space = new SpaceRounds();
  const set = (id: number, email?: string, ...more: Words): Words => ['set', `t:${id}`, row({ email }), ...more];
  t.is(
    space.one(...commit(['memdb.define', BY_EMAIL], set(1, 'é'), set(2, 'b'), set(3), set(4), set(5, 'c', 'px', 9))),
    'OK',
  );
  const { root } = space;
  t.is(space.one(...set(6, 'é')), 'DUPLICATE {"key":"t:6","existingKey":"t:1","index":["t:",1,"email"]}');
  t.regex(space.one('rename', 't:2', 'u:2') && space.one('copy', 't:1', 't:7'), /^DUPLICATE/);
  space.root = root;
  t.is(space.one(...commit(set(1, 'b'), set(2, 'é'))), 'OK');
  space.nowMs += 10;
  t.is(space.one(...set(6, 'c')), 'OK');
  t.deepEqual(idsOf(space, BY_EMAIL), ['3', '4', '1', '6', '2']);
});

test('old duplicates stop no build and stay writable, also long ones, but get no third', (t) => {
  const space = new SpaceRounds();
  const long = (text: string) => row({ email: 'a', text: text.repeat(70_000) });
  space.one(...commit(['set', 't:1', long('x')], ['set', 't:2', row({ email: 'a' })]));
  build(space, BY_EMAIL);
  t.deepEqual(space.one('memdb.duplicates', BY_EMAIL, ''), [null, ['t:1', 't:2']]);
  t.is(space.one('set', 't:1', long('y')), 'OK');
  t.regex(space.one('set', 't:3', row({ email: 'a' })), /^DUPLICATE/);
  // A long string is patched in place.
  space.one('setrange', 't:1', 10, 'b');
  t.deepEqual([idsOf(space, BY_EMAIL, ['a']), idsOf(space, BY_EMAIL, ['b'])], [['2'], ['1']]);
});

test('a query never answers from half an index, and the build keeps no deleted name', (t) => {
  const space = new SpaceRounds();
  const name = (at: number) => `t:<${`${at}`.padStart(4, '0')}>`;
  space.one(...commit(...Array.from({ length: 2500 }, (_, at) => ['set', name(at), row({ email: `${at}@` })])));
  t.is(space.one('memdb.build', BY_EMAIL), 0);
  t.deepEqual(
    space.one('memdb.indexes').map(([text, entries, , done, left]: Plain) => [text, entries, done, left]),
    [[BY_EMAIL, 1000, 1000, 1500]],
  );
  t.is(idsOf(space, BY_EMAIL, ['7@']), `BUILDING ${BY_EMAIL}`);
  t.regex(space.one(...commit(['memdb.define', BY_EMAIL], ['set', 't:new', '{}'])), /^BUILDING/);
  space.one('del', name(1000), name(7));
  t.notRegex(space.stored.join(''), /<1000>|<0007>/);
  build(space, BY_EMAIL);
  t.is(space.one('memdb.count', BY_EMAIL, '', ''), 2498);
});

test('entries count in the size, keep no space alive, and a table without keys stores nothing', (t) => {
  const space = new SpaceRounds();
  t.deepEqual([idsOf(space, BY_EMAIL), space.one('memdb.build', BY_EMAIL), space.root], [[], 1, undefined]);
  space.one('set', 't:1', row({ email: 'a' }));
  const [, bytes] = space.one('memdb.size');
  build(space, BY_EMAIL);
  t.true(space.one('memdb.size')[1] > bytes);
  t.is(space.one('memdb.prune', 't:'), 1);
  t.deepEqual(space.one('memdb.size'), [1, bytes, 0]);
  build(space, BY_EMAIL);
  space.one('del', 't:1');
  t.is(space.root, undefined);
});

test('a preview shows own rows in a table that has no index yet, and depends on that table', (t) => {
  const space = new SpaceRounds();
  space.one('set', 'other', '1');
  const writes = [
    ['memdb.define', BY_EMAIL],
    ['set', 't:1', row({ email: 'a' })],
  ];
  const [page, guard] = space.run(preview(lookup(BY_EMAIL, ['a']), ...writes), ['memdb.guard']);
  t.is(pageOf(page).rows.length, 1);
  space.one('set', 'other', '2');
  t.is(space.run(['memdb.unchanged', ...guard], ['memdb.size']).length, 1);
  space.one('set', 't:2', row({ email: 'a' }));
  t.is(space.run(['memdb.unchanged', ...guard], ['memdb.size']).length, 0);
});

test('deep, long and broken values harm no index', (t) => {
  const space = new SpaceRounds();
  const deep = `${'['.repeat(500_000)}${']'.repeat(500_000)}`;
  const values = [
    `{"x":${deep},"email":"a"}`,
    `{"email":${deep}}`,
    `{"email":"a","x":${deep.slice(1)}}`,
    '\xff\0',
    row({ email: 'e'.repeat(99_999) }),
  ];
  t.is(
    space.one(
      ...commit(['memdb.define', BY_EMAIL], ...values.map((value, id) => ['set', `t:${id}`, value]), [
        'hset',
        't:9',
        'email',
        'a',
      ]),
    ),
    'OK',
  );
  t.deepEqual(idsOf(space, BY_EMAIL, [], { wantsValues: false }), ['1', '0', '4']);
  t.deepEqual(idsOf(space, BY_EMAIL, ['e'.repeat(99_999)]), ['4']);
  t.deepEqual(idsOf(space, BY_EMAIL, ['e'.repeat(99_998)]), []);
});

test('limits, bad definitions and bad queries are refused', (t) => {
  const space = new SpaceRounds();
  space.one('set', 't:1', '{}');
  for (const bad of ['', '{}', '["",0,"a"]', '["t:",2,"a"]', '["t:",0,7]'])
    t.regex(space.one('memdb.build', bad), /JSON array/);
  t.regex(space.one('memdb.build', JSON.stringify(['t:', 0, ...'abcdefghi'])), /1 to 8 fields/);
  t.regex(space.one('memdb.build', JSON.stringify(['t:', 0, 'a'.repeat(600)])), /512 bytes/);
  for (let at = 0; at < 32; at++) t.is(space.one('memdb.build', `["t:", 0, "f${at}"]`), 1);
  t.regex(space.one('memdb.build', BY_EMAIL), /32 indexes/);
  t.is(space.one('memdb.count', '["t:",0,"f3"]', '', '', 'null'), 1);
  t.regex(space.one('memdb.count', BY_EMAIL, '1', '', '"a"'), /more values and bounds/);
  t.regex(space.one('memdb.count', BY_EMAIL, '1', '"a"'), /one type/);
  t.regex(space.one('memdb.count', BY_EMAIL, '', '', '[]'), /JSON string, number/);
  t.regex(Object.assign(new SpaceRounds(), { format: 9 }).one('memdb.define', BY_EMAIL), /cluster format 10/);
});
