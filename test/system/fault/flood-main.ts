import { connect, MemDbError } from '@memdb/client';
import { Redis } from 'ioredis';

/** An application that writes through both of its URLs as fast as it can. At SIGTERM it prints its counts. */

const WRITERS = 32;
const KEYS = 20_000;
const TTL_MS = 5000;
const VALUE = 'x'.repeat(4096);

const [clientUrl, redisUrl] = process.argv.slice(2);
const db = await connect(clientUrl, { connectTimeoutMs: 60_000 });
const redis = new Redis(redisUrl);
const counts: Record<string, number> = {};
let next = 0;

async function flood(write: (key: string) => Promise<unknown>): Promise<never> {
  for (;;) {
    const outcome = await write(`key${next++ % KEYS}`).then(
      () => 'written',
      (error) => (error instanceof MemDbError ? error.code : error.message.split(' ', 1)[0]),
    );
    counts[outcome] = (counts[outcome] ?? 0) + 1;
  }
}

process.on('SIGTERM', () => process.stdout.write(JSON.stringify(counts), () => process.exit()));
for (let writer = 0; writer < WRITERS; writer++) {
  void flood((key) => db.set(key, VALUE, { ttlMs: TTL_MS }));
  void flood((key) => redis.set(key, VALUE, 'PX', TTL_MS));
}
