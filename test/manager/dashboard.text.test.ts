import test from 'ava';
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
