import test from 'ava';
import { PrefixList } from '../../src/model/prefix-list.js';

const NAMES = ['', 'a', 'b', 'aa', 'ab', 'ba', 'aab', 'abb', '\0', 'é', 'è', 'éa', '😀'];

test('a list of any three prefixes matches exactly the names that begin with one of them', (t) => {
  const wrong: string[] = [];
  for (const prefixes of [[], ...NAMES.flatMap((a) => NAMES.flatMap((b) => NAMES.map((c) => [a, b, c])))]) {
    const list = new PrefixList(prefixes);
    for (const name of NAMES) {
      const isMatched = list.matches(Buffer.from(`a${name}ab`), 1, Buffer.byteLength(name));
      if (isMatched !== prefixes.some((prefix) => name.startsWith(prefix))) wrong.push(`${prefixes}: ${name}`);
    }
  }
  t.deepEqual(wrong, []);
});
