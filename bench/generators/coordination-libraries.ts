import type { Transaction } from '@memdb/client';

/** Transactions and locks, as each store's usual client for Node.js offers them. */
export interface Coordinator {
  store(account: string, balance: number): Promise<unknown>;
  balanceOf(account: string): Promise<number>;
  /** Moves one unit in a serializable transaction, which runs again after a conflict. */
  transfer(from: string, to: string): Promise<unknown>;
  /** Waits in line for the lock, and returns the function that releases it. */
  lock(): Promise<() => Promise<unknown>>;
}

export const LOCK_NAME = 'bench-lock';
export const BANK_DATABASE = 16;
const LEASE_SECONDS = 10;
/**
 * The fastest isolation of etcd3 that keeps the total: any member answers the reads, and the commit checks them. The default
 * never commits two keys that were last written at different times, and `Serializable` fails at a member that lags.
 */
const REPEATABLE_READS = 2;

/** Loads only the library that is measured. Each call opens connections of its own. */
export function openCoordinator(library: string | undefined, url: string): Promise<Coordinator> {
  if (library === 'memdb') return openMemdb(url);
  if (library === 'etcd3') return openEtcd(url);
  throw new Error(`no such library: ${library}`);
}

/** The function of a transaction of MemDB's client. An account that does not exist has nothing. */
export function transferOf(from: string, to: string): (tx: Transaction) => Promise<void> {
  return async (tx) => {
    const [left, got] = await Promise.all([tx.get(from), tx.get(to)]);
    tx.set(from, `${Number(left ?? 0) - 1}`);
    tx.set(to, `${Number(got ?? 0) + 1}`);
  };
}

async function openMemdb(url: string): Promise<Coordinator> {
  const db = await (await import('@memdb/client')).connect(url);
  const bank = db.database(BANK_DATABASE);
  return {
    store: (account, balance) => bank.set(account, `${balance}`),
    balanceOf: async (account) => Number(await bank.get(account)),
    transfer: (from, to) => bank.transaction(transferOf(from, to)),
    lock: async () => {
      const lock = await db.lock(LOCK_NAME, { leaseMs: 1000 * LEASE_SECONDS });
      return () => lock.release();
    },
  };
}

async function openEtcd(hosts: string): Promise<Coordinator> {
  const { Etcd3 } = await import('etcd3');
  const etcd = new Etcd3({ hosts: hosts.split(',') });
  // The package's `lock` fails if the lock is taken. Its election is what waits in line.
  const election = etcd.election(LOCK_NAME, LEASE_SECONDS);
  return {
    store: (account, balance) => etcd.put(account).value(balance).exec(),
    balanceOf: async (account) => Number(await etcd.get(account)),
    transfer: (from, to) =>
      etcd.stm({ retries: 1000, isolation: REPEATABLE_READS }).transact(async (tx) => {
        const [left, got] = await Promise.all([tx.get(from).number(), tx.get(to).number()]);
        await Promise.all([tx.put(from).value(Number(left) - 1), tx.put(to).value(Number(got) + 1)]);
      }),
    lock: async () => {
      const campaign = await election.campaign('').wait();
      return () => campaign.resign();
    },
  };
}
