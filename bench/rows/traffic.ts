import type { RunResult } from '../generators/jobs.js';
import { type MemdbPeer, memdbTotal } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { aligned } from '../report.js';
import { spread } from '../statistics.js';
import { sentTcpSegments } from '../usage.js';

const OPERATIONS = 64;

/** A round, with the TCP segments of the whole network namespace and the syncs of the servers in it. */
export type CountedRound = RunResult & { readonly messages: number; readonly syncs: number };

export async function counted(peer: Peer | MemdbPeer, round: () => Promise<RunResult>): Promise<CountedRound> {
  const [syncs, segments] = [await syncsOf(peer), sentTcpSegments()];
  return { ...(await round()), messages: sentTcpSegments() - segments, syncs: (await syncsOf(peer)) - syncs };
}

/** Only MemDB counts them. */
async function syncsOf(peer: Peer | MemdbPeer): Promise<number> {
  return 'httpPorts' in peer ? await memdbTotal(peer, 'log_sync_seconds_count') : Number.NaN;
}

/** The table of messages and syncs, which repeat where rates do not. */
export class Traffic {
  readonly #rows: string[][] = [[`for ${OPERATIONS} operations`, '', 'messages', 'syncs']];

  add(load: string, store: string, rounds: readonly CountedRound[]): void {
    const cells = (['messages', 'syncs'] as const).map((count) => {
      const { median } = spread(rounds.map((round) => (OPERATIONS * round[count]) / round.operations));
      return Number.isNaN(median) ? 'unknown' : median.toFixed(1);
    });
    this.#rows.push([load, store, ...cells]);
  }

  get notes(): string[] {
    return ['', ...aligned(this.#rows), 'messages are the TCP segments of the whole network namespace'];
  }
}
