import { type Client, keyOf, MemDbError, prefixOf } from '@memdb/client';
import test from 'ava';
import { Shop } from '../../../examples/shop/shop.js';
import { deadlineMs, within } from './events.js';
import { RealCluster } from './real-cluster.js';

const KEYS = Number(process.env.SHOP_KEYS ?? 1_000_000);
const [CUSTOMERS, BATCH] = [2000, 1000];
const PAGE = 20;
const PATIENT = { timeoutMs: deadlineMs };

type Store = Pick<Client, 'setMany'>;

/** Where a shop has its orders, and how it pages through those of a customer. */
interface Kind {
  store(db: Client): Store;
  page(db: Client, cursor: string | undefined): Promise<{ numbers: number[]; cursor: string | undefined }>;
}

const orderOf = (customer: string, number: number): [string, string] => [
  keyOf('order', customer, number),
  JSON.stringify({ items: { tea: 1 }, cents: number }),
];

const KINDS: Record<string, Kind> = {
  'its atomic database': {
    store: (db) => db.atomic(),
    page: async (db, after) => {
      const { orders, cursor } = await new Shop(db).ordersOf('c7', after);
      return { numbers: orders.map(({ cents }) => cents), cursor };
    },
  },
  'the leaderless store': {
    store: (db) => db,
    page: async (db, cursor) => {
      const range = db
        .json<{ cents: number }>()
        .range({ prefix: prefixOf('order', 'c7'), reverse: true, limit: PAGE, cursor });
      const numbers: number[] = [];
      for await (const { value } of range) numbers.push(value.cents);
      return { numbers, cursor: range.cursor };
    },
  },
};

async function store(into: Store, orders: readonly [string, string][]): Promise<void> {
  const failed = (await into.setMany(orders, PATIENT)).find(({ error }) => error !== undefined);
  if (failed !== undefined) throw failed.error;
}

for (const [place, kind] of Object.entries(KINDS))
  test.serial(
    `a shop pages through a customer's orders in ${place} while a node is killed and another joins`,
    async (t) => {
      t.timeout(20 * deadlineMs);
      const cluster = await RealCluster.start(t, { nodes: 5, initialMembers: 4 });
      const db = await cluster.connect();
      const numbers = Array.from({ length: KEYS }, (_, number) => number);
      for (let first = 0; first < KEYS; first += BATCH)
        await store(
          kind.store(db),
          numbers.slice(first, first + BATCH).map((number) => orderOf(`c${number % CUSTOMERS}`, number)),
        );
      const acknowledged = numbers.filter((number) => number % CUSTOMERS === 7);

      const seen = { passes: 0, pages: 0, failures: 0, longestMs: 0 };
      const readAll = async (): Promise<number[]> => {
        const found: number[] = [];
        for (let cursor: string | undefined, isFirst = true; isFirst || cursor !== undefined; isFirst = false) {
          const beganAtMs = performance.now();
          const page = await untilAnswered(() => kind.page(db, cursor));
          if (seen.passes > 0) seen.longestMs = Math.max(seen.longestMs, performance.now() - beganAtMs);
          seen.pages++;
          found.push(...page.numbers);
          ({ cursor } = page);
        }
        return found;
      };
      const untilAnswered = async <Result>(call: () => Promise<Result>): Promise<Result> => {
        for (const endAtMs = performance.now() + deadlineMs; ; seen.failures++) {
          try {
            return await call();
          } catch (error) {
            if (!(error instanceof MemDbError && error.retryable) || performance.now() > endAtMs) throw error;
          }
        }
      };
      let isOver = false;
      const customer = async (): Promise<void> => {
        for (; !isOver; seen.passes++) {
          const number = KEYS + seen.passes;
          await untilAnswered(() => store(kind.store(db), [orderOf('c7', number)]));
          acknowledged.push(number);
          t.is(`${await readAll()}`, `${acknowledged.toReversed()}`);
        }
      };
      const morePasses = (goal = seen.passes + 3): Promise<void> =>
        within(
          deadlineMs,
          () => seen.passes >= goal,
          () => 'more passes through the orders',
        );
      const faults = async (): Promise<void> => {
        await morePasses();
        const { owners } = await db.explain(Uint8Array.of(0xff, 0x64, 0x62, 16));
        const proposer = db.topology?.nodes.find(({ number }) => number === owners[0].node);
        const victim = cluster.node(cluster.addresses.indexOf(proposer?.address as string));
        await victim.kill();
        await morePasses();
        cluster.node(4).launch();
        await morePasses();
        await victim.start();
        const isGrown = (): boolean => db.topology?.nodes.length === 5 && db.topology.pendingOwners === undefined;
        await within(10 * deadlineMs, isGrown, () => 'the new node to have its partitions');
        await morePasses();
      };
      const end = (): void => {
        isOver = true;
      };
      await Promise.all([customer(), faults().finally(end)]);
      t.log(
        `${seen.pages} pages among ${KEYS} keys; ${seen.failures} calls failed; the longest page took ${seen.longestMs.toFixed(0)} ms`,
      );
    },
  );
