import { FlapDamping } from './flap-damping.js';
import type { HealthReport } from './health-report.js';
import { LinkProbe } from './link-probe.js';
import { Silence } from './silence.js';

/** What a member has done for a whole `limits.request_timeout`. Each is worse than the one before. */
export const Progress = { works: 0, refuses: 1, hangs: 2, gone: 3 } as const;

/** A connection that a peer has dialled. */
export interface Caller {
  readonly session: { readonly closed: boolean; readonly heardMs: number };
  readonly send: (opcode: number, body: Uint8Array) => void;
}

/** Tells for how long a number has not changed. */
export class Mark {
  #value: number | undefined;
  #sinceMs = 0;

  /** With undefined nothing is awaited. */
  stillMs(value: number | undefined, nowMs: number): number {
    if (value === undefined || value !== this.#value) this.#sinceMs = nowMs;
    this.#value = value;
    return nowMs - this.#sinceMs;
  }
}

/** All that this node knows of the health of one member, which may be itself. */
export class PeerRecord {
  report: HealthReport | undefined;
  /** The connection that it has dialled, while pings come over it. */
  caller: Caller | undefined;
  calledMs = 0;
  /** False while this node rests, if they share no data. */
  isNeeded = true;
  /** The handshake of the connection on which it has said that it stops. */
  goodbye: object | undefined;
  /** Whether it has left a ping unanswered for so long that it counts as unreachable. */
  isUnreachable = false;
  readonly silence: Silence = new Silence(this);
  /** Whether requests have been told to do without it, and it has not recovered since. */
  isLeft = false;
  /** For how long it has owed an answer and sent nothing, since it was heard at `owingHeardMs`. */
  owingMs = 0;
  owingHeardMs = 0;
  progress: number = Progress.gone;
  readonly heard: Mark = new Mark();
  readonly stored: Mark = new Mark();
  readonly cut: Mark = new Mark();
  readonly probe: LinkProbe = new LinkProbe();
  /** By other member: when the link between the two last counted as stalling. */
  readonly stalledMs: Map<number, number> = new Map();
  diskFullUntilMs = 0;
  readonly damping: FlapDamping = new FlapDamping();
}

export class PeerRecords {
  readonly all: PeerRecord[] = [];

  /** Hot path. */
  of(member: number): PeerRecord {
    this.all[member] ??= new PeerRecord();
    return this.all[member];
  }
}
