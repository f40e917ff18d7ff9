import { type ErasureReport, ErasureStep, MemDbError } from '@memdb/protocol';
import type { Client } from '../client.js';

/** What a node says of its erasure. One that does not answer is `away`. */
export type NodeErasure = Omit<ErasureReport, 'phase'> & {
  readonly node: number;
  readonly phase: ErasureReport['phase'] | 'away';
};

interface Asking {
  /** It needs an admin key. */
  readonly client: Client;
  readonly timeoutMs: number;
}

interface CompactionOptions extends Asking {
  readonly nowMs: () => number;
  readonly pause: (milliseconds: number) => Promise<void>;
  readonly onProgress: (nodes: readonly NodeErasure[]) => void;
}

const POLL_MS = 200;
/** Within this time a node frees the pages that lost rounds have left. */
const SETTLE_MS = 6000;
/** A node that reports the same for so long is given up. A backup or a large atomic database may hold it up for minutes. */
const STALL_MS: number = 15 * 60_000;

/** Asks these nodes for a step of an erasure, or only how far they are. */
export function askForErasure(
  { client, timeoutMs }: Asking,
  nodes: readonly number[],
  step: ErasureStep,
): Promise<NodeErasure[]> {
  const ask = async (node: number): Promise<NodeErasure> => {
    try {
      return { node, ...(await client.admin.compact(node, step, { timeoutMs })) };
    } catch (error) {
      if (!(error instanceof MemDbError) || error.code === 'not-permitted') throw error;
      return { node, phase: 'away', left: 0, unreached: [], erasedUpToMs: null };
    }
  };
  return Promise.all(nodes.map(ask));
}

/** Has all nodes begin to erase what is deleted, overwritten or expired by now. Left alone, they finish within hours. */
export async function beginCompaction(options: Asking): Promise<NodeErasure[]> {
  const topology = await options.client.admin.topology(undefined, { timeoutMs: options.timeoutMs });
  const numbers = topology.nodes.map(({ number }) => number);
  return askForErasure(options, numbers, ErasureStep.release);
}

/** Has the nodes rewrite their logs one after the other, as soon as they can. A node that does not end as `done` may keep values. */
export async function finishCompaction(
  begun: readonly NodeErasure[],
  options: CompactionOptions,
): Promise<NodeErasure[]> {
  const { nowMs, pause, onProgress } = options;
  const nodes = new Map(begun.map((one) => [one.node, one]));
  const inPhase = (...phases: NodeErasure['phase'][]): number[] =>
    [...nodes.values()].filter(({ phase }) => phases.includes(phase)).map(({ node }) => node);
  const askUntilNone = async (awaited: () => number[], step: ErasureStep): Promise<void> => {
    let [seen, seenMs] = ['', nowMs()];
    while (awaited().length > 0 && nowMs() - seenMs < STALL_MS) {
      await pause(POLL_MS);
      const answers = await askForErasure(options, awaited(), step);
      for (const answer of answers) nodes.set(answer.node, answer);
      if (seen !== JSON.stringify(answers)) [seen, seenMs] = [JSON.stringify(answers), nowMs()];
      onProgress([...nodes.values()]);
    }
  };
  // An atomic database may have gone to a node that had released its own, so all must be ready at the same time.
  for (let isSettled = false; !isSettled;) {
    await askUntilNone(() => inPhase('releasing'), ErasureStep.report);
    await pause(SETTLE_MS);
    const answers = await askForErasure(options, inPhase('released'), ErasureStep.report);
    for (const answer of answers) nodes.set(answer.node, answer);
    isSettled = answers.every(({ phase }) => phase !== 'releasing');
  }
  for (const node of nodes.keys())
    await askUntilNone(
      () => inPhase('releasing', 'released', 'rewriting').filter((one) => one === node),
      ErasureStep.rewrite,
    );
  const missed = [...nodes.values()].flatMap(({ unreached }) => unreached);
  return [...nodes.values()].map((one) =>
    one.phase === 'done' && missed.includes(one.node) ? { ...one, phase: 'partial' } : one,
  );
}
