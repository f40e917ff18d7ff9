import { keyOf } from '@memdb/client';
import test from 'ava';
import * as fc from 'fast-check';
import { dashboardModule } from '../harness/support/dashboard-module.js';

test('the dashboard shows stored text verbatim but escapes control characters', async (t) => {
  const { showText } = await dashboardModule<{ showText: (text: string) => string }>('format.ts');
  for (const text of ['user:1', '<b>two  spaces</b>\nline\t✓', 'שלום', '😀']) t.is(showText(text), text);
  t.is(showText('name\u202Egnp.exe'), 'name\\u202egnp.exe');
  t.is(showText('\u009b31m\0'), '\\u009b31m\\u0000');
});

test('the name that the dashboard shows for a key with parts finds that key, and makes it', async (t) => {
  type Names = Record<'showName' | 'nameOfTyped', (name: string) => string> & { spellingsOf(text: string): string[] };
  const { showName, nameOfTyped, spellingsOf } = await dashboardModule<Names>('key-names.ts');
  const bytesOf = (text: string): string => Buffer.from(text).toString('latin1');
  const unit = fc.constantFrom(...'ab07-:;#%" \\›*\n\u202eé');
  const date = fc.date({ min: new Date(0), max: new Date('9999'), noInvalidDate: true });
  const part = fc.oneof(
    fc.string({ unit, maxLength: 4 }),
    fc.integer(),
    date,
    date.map((one) => one.toISOString()),
  );
  await fc.assert(
    fc.property(fc.constantFrom('', 'shop:'), fc.array(part, { minLength: 2, maxLength: 4 }), (lead, parts) => {
      const name = bytesOf(lead + keyOf(...parts));
      t.is(nameOfTyped(showName(name)), name);
      t.true(spellingsOf(bytesOf(showName(name))).some((prefix) => name.startsWith(prefix)));
    }),
  );
  t.deepEqual(spellingsOf('user:42*'), ['user:42', 'user#:#b42', 'user#:42', 'user:#b42', 'user;3A42']);
  t.deepEqual([showName(keyOf(42)), nameOfTyped('› 42')], ['› 42', keyOf(42)]);
  for (const plain of ['user:42', 'color:#e12345', '#tag', 'a%20b', 'no#:%zz']) t.is(showName(plain), plain);
  t.deepEqual(spellingsOf('bin\xff:1'), ['bin\xff:1']);
});

test('an edit in the dashboard keeps the line ends before and after it', async (t) => {
  type WithEdit = (stored: string, typed: string, newLineEnd: string) => string;
  const { withEdit } = await dashboardModule<{ withEdit: WithEdit }>('line-ends.ts');
  const stored = 'a\r\nb\nc\rd\r\n';
  t.is(withEdit(stored, 'a\nb\nc\nd\n', '\n'), stored);
  t.is(withEdit(stored, 'a\nbX\nYc\nd\n', '\n'), 'a\r\nbX\nYc\rd\r\n');
  t.is(withEdit(stored, 'a\nX\nb\nc\nd\n', '\r\n'), 'a\r\nX\r\nb\nc\rd\r\n');
  t.is(withEdit('a\rb\nc', 'a\n\nc', '\n'), 'a\r\r\nc');
  t.is(withEdit(stored, 'c\nd\n', '\n'), 'c\rd\r\n');
});

test('the dashboard indents JSON without changing any of its tokens', async (t) => {
  type Line = { depth: number; name?: string; text: string; comma: string };
  const { jsonLines } = await dashboardModule<{ jsonLines: (json: string) => Line[] | undefined }>('json-lines.ts');
  const format = (json: string): string | undefined =>
    jsonLines(json)
      ?.map(({ depth, name, text, comma }) => `${' '.repeat(depth)}${name ? `${name}: ` : ''}${text}${comma}`)
      .join('\n');
  await fc.assert(
    fc.property(fc.array(fc.jsonValue()), (value) => format(JSON.stringify(value)) === JSON.stringify(value, null, 1)),
  );
  t.is(format(' {"2" : 1.50,"1":9007199254740993,\n"1":[ ]}'), '{\n "2": 1.50,\n "1": 9007199254740993,\n "1": []\n}');
  t.is(jsonLines(JSON.stringify(['"'.repeat(500_000)]))?.length, 3);
  for (const text of ['', '12', 'null', '{"cut":', '[1] x']) t.is(format(text), undefined);
});
