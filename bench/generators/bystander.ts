import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, Worker, workerData } from 'node:worker_threads';
import { CountingConnection, type Doors, durableEnding, encoded } from './burst.js';
import { Histogram } from './histogram.js';

export interface Felt {
  readonly p99Ms: number;
  readonly errors: number;
}

const [DATABASE, PAUSE_MS] = [1, 10];

/** Starts a light client in another database. It has a thread of its own, so that the generator does not delay it. */
export async function startBystander(doors: Doors): Promise<() => Promise<Felt>> {
  const worker = new Worker(new URL(import.meta.url), { workerData: { bystanderOf: doors } });
  await once(worker, 'message');
  return async () => {
    worker.postMessage('stop');
    return (await once(worker, 'message'))[0];
  };
}

async function stand(doors: Doors): Promise<void> {
  const latencies = new Histogram();
  let [errors, isOver] = [0, false];
  const connection = await CountingConnection.open(doors, 0, DATABASE, () => errors++);
  parentPort?.once('message', () => {
    isOver = true;
  });
  parentPort?.postMessage('connected');
  while (!isOver && connection.isOpen) {
    const beganMs = performance.now();
    await connection.send([encoded('SET', 'light', 'v'), ...durableEnding(doors)]);
    latencies.record(performance.now() - beganMs);
    await sleep(PAUSE_MS);
  }
  while (!isOver) await sleep(PAUSE_MS);
  connection.close();
  parentPort?.postMessage({ p99Ms: latencies.percentiles().p99Ms, errors } satisfies Felt);
}

if (workerData?.bystanderOf !== undefined) await stand(workerData.bystanderOf);
