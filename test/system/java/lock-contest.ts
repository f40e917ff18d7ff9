import type { connect } from '@memdb/client';
import type { ExecutionContext } from 'ava';

type Client = Awaited<ReturnType<typeof connect>>;

const TURNS = 'contest/turns';
const PATIENT = { timeoutMs: 60_000 };

/** Contends for the lock of ClusterTest.java from Java's first turn until `java` ends, and checks the turns of both. */
export async function contendDuring<Result>(t: ExecutionContext, db: Client, java: Promise<Result>): Promise<Result> {
  const turns = db.list(TURNS);
  const stopper = new AbortController();
  const { signal } = stopper;
  const contend = async (): Promise<void> => {
    for await (const { key } of db.watch({ prefix: TURNS, collections: true, signal })) if (key === TURNS) break;
    while (!signal.aborted) {
      const lock = await db.lock('contest/lock');
      await turns.pushLast(`${lock.token} TypeScript enters`, PATIENT);
      await turns.pushLast(`${lock.token} TypeScript leaves`, PATIENT);
      await lock.release();
    }
  };
  const [result] = await Promise.all([java, contend(), contend(), java.finally(() => stopper.abort())]);

  const events = await turns.range(0, -1, PATIENT);
  const entries = events.filter((event) => event.endsWith('enters'));
  const withoutOverlap = entries.flatMap((entry) => [entry, entry.replace('enters', 'leaves')]);
  t.deepEqual(events, withoutOverlap);
  const tokens = entries.map((entry) => Number.parseInt(entry, 10));
  const growing = [...new Set(tokens)].sort((one, other) => one - other);
  t.deepEqual(tokens, growing);
  t.true(tokens.length >= 8);
  return result;
}
