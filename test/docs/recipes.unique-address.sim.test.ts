import { type Client, queue } from '@memdb/client';
import test from 'ava';
import { clientOn, cutOff, pass, withClient } from '../client/support/client-stage.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { read } from './repository-files.js';

const TENANTS = ['tearoom', 'bakery', 'florist'];
const EMAIL = 'ada@example.com';
const RECIPE = /\/\/ signup\.mjs\n.*?\n\n(.*?)\ndb\.work/s.exec(read('docs/guide/recipes.md'))?.[1];
const recipeFor = (db: Client) =>
  new Function('db', 'queue', `${RECIPE}; return { owners, own, tellTenant };`)(db, queue);

/** The tenants that have the address at one moment. Each change of a tenant adds a receipt. */
async function holders(db: Client): Promise<string[]> {
  const spaces = TENANTS.map((tenant) => db.space(`tenant:${tenant}`));
  const receipts = async () => `${await Promise.all(spaces.map(async (space) => (await space.size()).receipts))}`;
  for (;;) {
    const before = await receipts();
    const have = await Promise.all(spaces.map((space) => space.contains(`email:${EMAIL}`)));
    if ((await receipts()) === before) return TENANTS.filter((_, at) => have[at]);
  }
}

test("the guide's unique address has one tenant at most, and its owner in the end, while calls overlap and programs and nodes crash", (t) =>
  withClient(
    {},
    async (db, cluster) => {
      const random = new SimRandom(1);
      const seen = new Set<string>();
      let isOver = false;
      const watch = async (): Promise<void> => {
        for (; !isOver; await pass(cluster, 20)) seen.add(`${await holders(db)}`);
      };
      const watching = watch();
      const start = async (machine: string) => {
        const program = await clientOn(cluster, machine);
        const { owners, own, tellTenant } = recipeFor(program);
        program.work(owners, tellTenant, { leaseMs: 300, onError: () => {} });
        return { program, own };
      };
      const survivor = await start('survivor');
      const ended: Promise<unknown>[] = [];
      for (let round = 0; round < 30; round++) {
        const doomed = await start(`program ${round}`);
        const call = async (): Promise<void> => {
          await pass(cluster, random.below(100));
          await random.pick([survivor, doomed]).own(random.pick(TENANTS), EMAIL, random.chance(0.5));
        };
        ended.push(Promise.allSettled(Array.from({ length: 8 }, call)).then(() => doomed.program.close()));
        await pass(cluster, random.below(150));
        cutOff(cluster, `program ${round}`, random.chance(0.5));
        if (round % 10 !== 5) continue;
        const node = random.pick(cluster.names);
        cluster.crash(node);
        await pass(cluster, 500);
        cluster.start([node]);
        await pass(cluster, 2000);
      }
      await Promise.all(ended);
      const address = db.space(`email:${EMAIL}`);
      const settled = async (): Promise<string[]> => {
        while ((await address.size()).jobs) await pass(cluster, 100);
        return holders(db);
      };
      const owner = await address.get('owner');
      t.deepEqual(await settled(), owner === undefined ? [] : [owner]);
      await survivor.own(owner ?? 'nobody', EMAIL, false);
      t.deepEqual([await survivor.own('bakery', EMAIL, true), await settled()], [true, ['bakery']]);
      isOver = true;
      await Promise.all([watching, survivor.program.close()]);
      t.deepEqual([...seen].sort(), ['', ...TENANTS].sort());
    },
    { timeoutMs: 60_000 },
  ));
