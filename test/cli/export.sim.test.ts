import { staged } from '../client/support/staged.js';
import { application } from './sim-application.js';

const ACCOUNTS = 1500;

staged(
  'an export has an atomic database from one moment, with a dead node, and nothing of a neighbour',
  { nodes: 3 },
  async (t, stage) => {
    const [shop, blog] = [await application(stage, 'shop'), await application(stage, 'blog')];
    const names = Array.from({ length: ACCOUNTS }, (_, at) => `credit:${at}`);
    for (let at = 0; at < ACCOUNTS; at += 500)
      await shop.db.atomic().setMany(names.slice(at, at + 500).map((name) => [name, 'round 0;']));
    await blog.db.atomic().set('post', 'of the neighbour');
    stage.cluster.crash('n3');
    await stage.pause(2000);
    // Each transaction gives some keys the same new value.
    const moving = names.filter((_, at) => at % 50 === 0);
    let [rounds, isOver] = [0, false];
    const writing = (async () => {
      for (; !isOver; rounds++) await shop.db.atomic().setMany(moving.map((name) => [name, `moved ${rounds};`]));
    })();
    await stage.pause(500);
    for (const words of [[], ['--format', 'rdb', '--store', 'redis']]) {
      const acknowledged = rounds - 1;
      const { code, text } = await shop.memdb(['export', ...words]);
      const moved = [...text.matchAll(/moved (\d+);/g)].map(([, round]) => Number(round));
      t.deepEqual(
        [code, text.split('credit:').length - 1, moved.length, new Set(moved).size],
        [0, ACCOUNTS, moving.length, 1],
      );
      t.true(moved[0] >= acknowledged);
      t.notRegex(text, /neighbour|warning/);
    }
    isOver = true;
    await writing;
    const { first } = stage.cluster.topology?.applications?.all.find(({ name }) => name === 'blog') ?? { first: 0 };
    await t.throwsAsync(
      shop.db.admin.databasePages(stage.cluster.node('n1').number, { database: first, session: 0, chunk: 0 }),
      { code: 'not-permitted' },
    );
  },
);

staged(
  'an export that was cut off between two lines does not import with exit code 0, and mirrors nothing away',
  {},
  async (t, stage) => {
    const { db, memdb } = await application(stage, 'shop');
    await db.setMany(['a', 'b', 'c'].map((key) => [key, 'v']));
    const lines = (await memdb(['export'])).text.split(/(?<=\n)/);
    const imported = (some: string[], ...words: string[]) =>
      memdb(['import', 'shop.jsonl', ...words], {
        isFile: () => true,
        async *readChunks() {
          yield Buffer.from(some.join(''));
        },
      });
    for (const whole of [lines, [...lines, ...lines], ['{"key":"by hand","value":"v"}\n']])
      t.is((await imported(whole)).code, 0);
    for (const cut of [lines.slice(0, 1), lines.slice(0, 2), [lines[0], ...lines]]) {
      const { code, text } = await imported(cut, '--mirror', '--yes');
      t.is(code, 1);
      t.regex(text, /the export was cut off/);
    }
    t.deepEqual(await Promise.all(['a', 'b', 'c'].map((key) => db.get(key))), ['v', 'v', 'v']);
  },
);

staged('an import judges expiry by the clocks of the nodes, not by its own', {}, async (t, stage) => {
  const { db, memdb } = await application(stage, 'shop');
  const clusterMs = stage.ports.clock.wallMs();
  const lines = [
    { key: 'at', expiresAt: new Date(clusterMs + 60_000) },
    { key: 'for', ttl: '1m' },
  ];
  await memdb(['import', 'shop.jsonl'], {
    nowMs: () => stage.ports.clock.wallMs() + 3_600_000,
    isFile: () => true,
    async *readChunks() {
      for (const line of lines) yield Buffer.from(`${JSON.stringify({ store: 'main', value: 'v', ...line })}\n`);
    },
  });
  for (const { key } of lines)
    t.true(Math.abs(Number((await db.getVersion(key)).expiresAt) - clusterMs - 60_000) < 1000, key);
});
