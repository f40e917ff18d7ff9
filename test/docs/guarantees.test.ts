import test from 'ava';
import { CELLS, codeIn, rowsOf } from './guarantees.js';
import { read } from './repository-files.js';

/** The generated page of each handle, and what the guarantees put before its calls. */
const HANDLES: Readonly<Record<string, string>> = {
  'classes/Client': '',
  'interfaces/Space': '',
  'interfaces/JsonValues': 'json.',
  'interfaces/Collection': 'collection.',
  'interfaces/Hash': 'hash.',
  'interfaces/SetOf': 'setOf.',
  'interfaces/SortedSet': 'sortedSet.',
  'interfaces/List': 'list.',
  'interfaces/Counter': 'counter.',
  'interfaces/Rows': 'rows.',
  'interfaces/IndexQuery': 'query.',
  'interfaces/SpaceJobs': 'jobs.',
  'interfaces/Job': 'job.',
  'interfaces/Lock': 'lock.',
  'interfaces/Election': 'election.',
};
const COLLECTIONS = ['hash.', 'setOf.', 'sortedSet.', 'list.'];

function methodsOf(handle: string): string[] {
  return [...read(`docs/api/${handle}.md`).matchAll(/^### (\w+)\(\)$/gm)].map(([, name]) => name);
}

test('the guarantees name every call of the client, and no other', (t) => {
  const shared = methodsOf('interfaces/Collection');
  const calls = Object.entries(HANDLES).flatMap(([handle, prefix]) =>
    methodsOf(handle)
      .filter((name) => !(COLLECTIONS.includes(prefix) && shared.includes(name)))
      .map((name) => prefix + name),
  );
  const named = [...CELLS.map(({ call }) => call), ...rowsOf('Other calls').flatMap(([names]) => codeIn(names))];
  t.true(calls.length > 100);
  t.deepEqual([...new Set(named)].sort(), [...new Set(calls)].sort());
});

test('each cell of the guarantees names a test that exists', (t) => {
  const tests = rowsOf('The tests');
  for (const [letter, file, title] of tests)
    t.true(read(codeIn(file)[0]).includes(`'${title}'`), `${letter}: ${title}`);
  t.deepEqual([...new Set(CELLS.map(({ letter }) => letter))].sort(), tests.map(([letter]) => letter).sort());
});
