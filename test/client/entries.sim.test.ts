import { all, staged } from './support/staged.js';

for (const number of [0, 3, 16])
  staged(`the entries of database ${number} go on from a cursor, also when its key is gone`, {}, async (t, { db }) => {
    const database = db.database(number);
    const pairs = Array.from({ length: 1500 }, (_, at): [string, string] => [`k${at}`, `v${at}`]);
    await database.setMany([...pairs, ['other', 'x']]);
    await database.list('klist').pushLast('x');
    const found: [string, string][] = [];
    let cursor: string | undefined;
    do {
      const listing = database.entries({ prefix: 'k', cursor });
      for await (const { key, value } of listing) if (found.push([key, value]) % 400 === 0) break;
      cursor = listing.cursor;
      if (number !== 16) await database.delete(found[found.length - 1][0]);
      if (cursor !== undefined) t.throws(() => database.entries({ prefix: 'o', cursor }), { code: 'bad-request' });
    } while (cursor !== undefined);
    t.is(found.sort().join(), pairs.sort().join());
    t.deepEqual(await all(db.entries({ prefix: 'o' })), number === 0 ? [{ key: 'other', value: 'x' }] : []);
  });
