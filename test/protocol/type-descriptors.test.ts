import { CollectionType, ELEMENTS_TYPES, TYPE_DESCRIPTORS } from '@memdb/protocol';
import { waitersOf } from '@memdb/protocol/internal';
import test from 'ava';
import { fitsArity } from '../../src/redis/commands/core/command-facts.js';
import { findCommand } from '../../src/redis/commands/table.js';

test('the descriptor of a type names commands of that type, which read or write as it says', (t) => {
  const groups = ELEMENTS_TYPES.map((type) => {
    const { count, add, remove = add, scan = count, page, event } = TYPE_DESCRIPTORS[type];
    const group = findCommand(count)?.group;
    for (const name of [count, scan, page(1)[0]]) t.like(findCommand(name), { group, isWrite: false });
    for (const name of [add, remove, event]) t.like(findCommand(name), { group, isWrite: true });
    t.true(fitsArity(findCommand(page(1)[0])?.arity ?? 0, page(1).length + 1));
    return group;
  });
  t.is(new Set(groups).size, ELEMENTS_TYPES.length);
});

test('nobody waits for an absent key, a string, a hash or a set', (t) => {
  const waiters = [undefined, -1, 0, ...Object.values(CollectionType)].map((type) => waitersOf(type) ?? '-');
  t.is(waiters.join(' '), '- - - - - take take read take -');
});
