import test from 'ava';
import { type IntrusiveHashItem, IntrusiveHashTable } from '../../src/model/hash-chains.js';

interface Item extends IntrusiveHashItem<Item> {
  readonly name: string;
  readonly hash: number;
}

test('items that share a bucket or a hash are still found after any one of them is removed', (t) => {
  for (let gone = 0; gone < 4; gone++) {
    const table = new IntrusiveHashTable<Item>(4);
    const items = [5, 5, 5 + 2 ** 31, 6].map(
      (hash, at): Item => ({ name: `${at}`, hash, following: undefined, preceding: undefined, bucket: -1 }),
    );
    for (const item of items) table.add(item, item.hash);
    table.remove(items[gone]);
    table.remove(items[gone]);
    const found = (hash: number): string[] => {
      const names: string[] = [];
      for (let item = table.first(hash); item !== undefined; item = item.following) names.push(item.name);
      return names;
    };
    for (const [at, { name, hash }] of items.entries()) t.is(found(hash).includes(name), at !== gone);
    t.is(table.size, 3);
    t.is(table.all().length, 3);
  }
});
