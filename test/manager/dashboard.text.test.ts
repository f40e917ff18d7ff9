import test from 'ava';
import fc from 'fast-check';
import { dashboardModule } from '../harness/support/dashboard-module.js';

test('the dashboard shows stored text verbatim but escapes control characters', async (t) => {
  const { showText } = await dashboardModule<{ showText: (text: string) => string }>('format.ts');
  for (const text of ['user:1', '<b>two  spaces</b>\nline\t✓', 'שלום', '😀']) t.is(showText(text), text);
  t.is(showText('name\u202Egnp.exe'), 'name\\u202egnp.exe');
  t.is(showText('\u009b31m\0'), '\\u009b31m\\u0000');
});

test('the dashboard builds a valid path for keys such as ".", ".." and "__proto__"', async (t) => {
  type KeyPath = (name: string, isBase64url: boolean, action?: string) => string;
  const { keyPath } = await dashboardModule<{ keyPath: KeyPath }>('api.ts');
  for (const name of ['constructor', 'toString', '__proto__']) t.is(keyPath(name, false), `/keys/${name}`);
  t.is(keyPath('user:1', false, '/cas'), '/keys/user%3A1/cas');
  t.is(keyPath('.', false), '/keys/Lg?encoding=base64url');
  t.is(keyPath('..', false, '/cas'), '/keys/Li4/cas?encoding=base64url');
  t.is(keyPath('_w', true), '/keys/_w?encoding=base64url');
});

test('the dashboard indents JSON without changing any of its tokens', async (t) => {
  type Line = { depth: number; name?: string; text: string; comma: string };
  const { jsonLines } = await dashboardModule<{ jsonLines: (json: string) => Line[] | undefined }>('json-lines.ts');
  const format = (json: string): string | undefined =>
    jsonLines(json)
      ?.map(({ depth, name, text, comma }) => `${' '.repeat(depth)}${name ? `${name}: ` : ''}${text}${comma}`)
      .join('\n');
  fc.assert(
    fc.property(fc.array(fc.jsonValue()), (value) => format(JSON.stringify(value)) === JSON.stringify(value, null, 1)),
  );
  t.is(format(' {"2" : 1.50,"1":9007199254740993,\n"1":[ ]}'), '{\n "2": 1.50,\n "1": 9007199254740993,\n "1": []\n}');
  t.is(jsonLines(JSON.stringify(['"'.repeat(500_000)]))?.length, 3);
  for (const text of ['', '12', 'null', '{"cut":', '[1] x']) t.is(format(text), undefined);
});
