/**
 * The program of the pod `load`. It writes new keys with the two URLs of an application. A request to its port reads all
 * acknowledged keys back, and is answered with what has happened since the request before.
 */
import { createServer } from 'node:http';
import { connect } from '@memdb/client';
import { Redis } from 'ioredis';
import type { DoorReport } from './load-pod.js';

const WRITE_INTERVAL_MS = 100;
const TIMEOUT_MS = 10_000;
const KEYS_PER_READ = 100;

interface Store {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
}

function startDoor(name: string, store: Store): () => Promise<DoorReport> {
  const acknowledged: string[] = [];
  const running = new Set<Promise<unknown>>();
  let [next, errors, longestMs] = [0, [] as string[], 0];
  setInterval(() => {
    const [key, begunMs] = [`${name}:${next++}`, performance.now()];
    const write = store
      .set(key, key)
      .then(
        () => acknowledged.push(key),
        (error) => {
          errors.push(String(error));
          console.log(`${name}: ${error}`);
        },
      )
      .finally(() => {
        running.delete(write);
        longestMs = Math.max(longestMs, Math.round(performance.now() - begunMs));
      });
    running.add(write);
  }, WRITE_INTERVAL_MS);
  return async () => {
    await Promise.all(running);
    const [keys, lost] = [[...acknowledged], [] as string[]];
    for (let at = 0; at < keys.length; at += KEYS_PER_READ) {
      const reads = keys
        .slice(at, at + KEYS_PER_READ)
        .map(async (key) => (await store.get(key)) === key || lost.push(key));
      await Promise.all(reads);
    }
    const report = { name, acknowledged: keys.length, lost, errors, longestMs };
    [errors, longestMs] = [[], 0];
    return report;
  };
}

async function main(): Promise<void> {
  const { MEMDB_URL = '', REDIS_URL = '', LOAD_PORT } = process.env;
  const db = await connect(MEMDB_URL, { timeoutMs: TIMEOUT_MS, connectTimeoutMs: 6 * TIMEOUT_MS });
  const redis = new Redis(REDIS_URL, { socketTimeout: TIMEOUT_MS, connectTimeout: 3000 });
  redis.on('error', (error) => console.log(`the Redis connection: ${error}`));
  const doors = [startDoor('own', db), startDoor('atomic', db.atomic()), startDoor('redis', redis)];
  createServer((_, response) => {
    Promise.all(doors.map((report) => report())).then(
      (reports) => response.end(JSON.stringify(reports)),
      (error) => response.writeHead(503).end(String(error)),
    );
  }).listen(Number(LOAD_PORT), '127.0.0.1');
}

void main();
