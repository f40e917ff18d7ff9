import { setTimeout } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import type { FakeCluster } from '../../harness/support/fake-server.js';
import { startServers, urlOf } from '../../harness/support/fake-servers.js';
import { type Case, readCases } from './cases.js';
import { FaultyNodes } from './faulty-nodes.js';

/** Cases that run concurrently, so that their timeouts overlap. */
const CONCURRENCY = 4;
/** Longer than any call's timeout, so that a hanging case fails with the step that it is stuck in. */
const STUCK_MS = 90_000;

/** The client's result for one case. */
export interface CallResult {
  readonly result: string;
  /** Closes the client. */
  close(): Promise<void>;
}

/** Connects a new client to all nodes of `url`, and calls the operation of the case. */
export type Caller = (one: Case, url: string) => Promise<CallResult>;

/** Checks a client against every line of cases.txt. */
export async function runCases(t: ExecutionContext, caller: Caller): Promise<void> {
  const cases = readCases();
  t.true(cases.length > 70);
  const waiting = cases.values();
  const broken: string[] = [];
  const runSome = async (): Promise<void> => {
    for (const one of waiting) {
      const { result, requests } = await runCase(t, one, caller);
      const isKept = result === one.result && areExpected(requests, one.requests);
      if (!isKept) broken.push(`${one.line}  BUT GOT  ${result} | ${requests.join(' ')}`);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, runSome));
  t.deepEqual(broken, []);
}

async function runCase(
  t: ExecutionContext,
  one: Case,
  caller: Caller,
): Promise<{ result: string; requests: string[] }> {
  const cluster = await startServers(t, one.nodes);
  const nodes = new FaultyNodes(cluster, one);
  const unlessStuck = async <Result>(step: string, work: Promise<Result>): Promise<Result> => {
    const stuck = Symbol();
    const result = await Promise.race([work, setTimeout(STUCK_MS, stuck, { ref: false })]);
    if (result === stuck) throw new Error(`${one.line}  WAITS FOR  ${step} | ${nodes.requests.join(' ')}`);
    return result as Result;
  };
  const called = await unlessStuck('the result', caller(one, urlOf(cluster)));
  // A call may time out before its request has arrived.
  await unlessStuck(`a request after the result ${called.result}`, nodes.firstRequest);
  await unlessStuck('the client to close', called.close());
  // Once the connections have ended, everything that the client sent has arrived.
  await unlessStuck('its connections to end', disconnected(cluster));
  return { result: called.result, requests: nodes.requests };
}

async function disconnected({ servers }: FakeCluster): Promise<void> {
  while (servers.some(({ sessions }) => sessions.size > 0)) await setTimeout(2);
}

function areExpected(requests: readonly string[], expected: readonly string[]): boolean {
  if (expected.at(-1) !== '...') return requests.join(' ') === expected.join(' ');
  return expected.slice(0, -1).every((request) => requests.includes(request));
}
