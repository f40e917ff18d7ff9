import { staged } from './support/staged.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

for (const store of [0, 3, 16, SPACE])
  staged(`the entries of ${titleOf(store)} go on from a cursor, also when its key is gone`, {}, async (t, { db }) => {
    const database = storeOf(db, store);
    const pairs = Array.from({ length: 1500 }, (_, at): [string, string] => [`k${at}`, `v${at}`]);
    await database.setMany([...pairs, ['other', 'x']]);
    await database.list('klist').pushLast('x');
    const found: [string, string][] = [];
    let cursor: string | undefined;
    do {
      const listing = database.entries({ prefix: 'k', cursor, skipCollections: true });
      for await (const { key, value } of listing) if (found.push([key, value]) % 400 === 0) break;
      cursor = listing.cursor;
      await database.delete(found[found.length - 1][0]);
      if (cursor !== undefined) t.throws(() => database.entries({ prefix: 'o', cursor }), { code: 'bad-request' });
    } while (cursor !== undefined);
    t.is(found.sort().join(), pairs.sort().join());
    const strict = database.entries({ prefix: 'kl' });
    await t.throwsAsync(strict.next(), { code: 'wrong-type', message: /"klist" holds a collection/ });
    t.like(await strict.next(), { done: true });
    t.deepEqual(await Array.fromAsync(db.entries({ prefix: 'o' })), store === 0 ? [{ key: 'other', value: 'x' }] : []);
  });

for (const [what, added, removed] of [
  ['are replaced', 2, 2],
  ['come', 40, 0],
  ['go', 0, 40],
] as const)
  staged(
    `pages by cursor list each entry of an atomic database once, while other keys ${what}`,
    {},
    async (t, { db }) => {
      const database = db.database(16);
      const named = (kind: string, from: number, count: number) =>
        Array.from({ length: count }, (_, at) => `${kind}${from + at}`);
      const users = named('user', 0, 600);
      await database.setMany([...users, ...named('session', 0, 1500)].map((key) => [key, 'v']));
      const found: string[] = [];
      let cursor: string | undefined;
      for (let page = 0; page === 0 || (cursor !== undefined && page < 20); page++) {
        const listing = database.entries({ prefix: 'user', cursor });
        for await (const { key } of listing) if (found.push(key) % 50 === 0) break;
        cursor = listing.cursor;
        await Promise.all(named('session', page * removed, removed).map((key) => database.delete(key)));
        await database.setMany(named('session', 1500 + page * added, added).map((key) => [key, 'v']));
      }
      t.deepEqual([cursor, found.sort()], [undefined, users.sort()]);
    },
  );
