import type { RunResult } from '../generators/jobs.js';
import { type MemdbPeer, memdbTotal } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { aligned } from '../report.js';
import { spread } from '../statistics.js';
import { sentTcpSegments } from '../usage.js';

const OPERATIONS = 64;

/** A round, with the TCP segments of the whole network namespace, the syncs of the servers, and the bytes that a replica has logged. */
export type CountedRound = RunResult & { readonly messages: number; readonly syncs: number; readonly logged: number };

export async function counted(peer: Peer | MemdbPeer, round: () => Promise<RunResult>): Promise<CountedRound> {
  const [syncs, logged, segments] = [await syncsOf(peer), await loggedBy(peer), sentTcpSegments()];
  const result = { ...(await round()), messages: sentTcpSegments() - segments };
  return { ...result, syncs: (await syncsOf(peer)) - syncs, logged: (await loggedBy(peer)) - logged };
}

/** Each of MemDB's nodes is a replica of all keys. */
async function loggedBy(peer: Peer | MemdbPeer): Promise<number> {
  if ('httpPorts' in peer) return (await memdbTotal(peer, 'log_written_bytes_total')) / peer.httpPorts.length;
  return (await peer.loggedBytes?.()) ?? Number.NaN;
}

/** Only MemDB counts them. */
async function syncsOf(peer: Peer | MemdbPeer): Promise<number> {
  return 'httpPorts' in peer ? await memdbTotal(peer, 'log_sync_seconds_count') : Number.NaN;
}

/** The table of messages, syncs and logged bytes, which repeat where rates do not. */
export class Traffic {
  readonly #rows: string[][] = [
    [`for ${OPERATIONS} operations`, '', 'messages', 'syncs', 'bytes that a replica logs for one'],
  ];

  add(load: string, store: string, rounds: readonly CountedRound[]): void {
    const cells = (['messages', 'syncs', 'logged'] as const).map((count) => {
      const operations = count === 'logged' ? 1 : OPERATIONS;
      const { median } = spread(rounds.map((round) => (operations * round[count]) / round.operations));
      return Number.isNaN(median) ? 'unknown' : median.toFixed(1);
    });
    this.#rows.push([load, store, ...cells]);
  }

  get notes(): string[] {
    return ['', ...aligned(this.#rows), 'messages are the TCP segments of the whole network namespace'];
  }
}
