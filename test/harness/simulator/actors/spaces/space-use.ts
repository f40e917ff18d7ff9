import { capabilitiesOf } from '@memdb/protocol';
import type { BrokenPromises } from '../../checks/broken-promise.js';
import type { SimCluster } from '../../world/sim-cluster.js';
import type { Program } from '../client/program.js';

export type Caller = Pick<Program, 'db' | 'count' | 'note' | 'sleep'> & Partial<Pick<Program, 'cutOff'>>;
export type Broken = Pick<BrokenPromises, 'add'>;

export interface SpaceContext {
  readonly cluster: SimCluster;
  readonly broken: Broken;
  readonly options: { readonly movesClocks: boolean };
  /** Starts a process. Like all callers, its client has no `keyPrefix`. */
  newProgram(name: string): Program;
}

/** What programs do with spaces, and the checks of it. It runs in a load (`LibrarySpaces`) and through disasters (`space-recovery.ts`). */
export interface SpaceUse {
  /** Counts what it is for. */
  readonly activity: Readonly<Record<string, number>>;
  /** The stored keys of all its spaces. */
  readonly keys: string[];
  /** How many of its transactions were acknowledged. */
  readonly commits: number;
  /** One call. */
  stage(caller: Caller): Promise<void>;
  /** Ends what runs between the calls, until the next one. */
  rest?(): Promise<void>;
  /** Call when its spaces have come from a backup, before `judge`. If they were written since the backup, it `isOutdated`. */
  onRestored(isOutdated: boolean): void;
  /** Call when no call is under way, and a majority serves each key. Calls may follow. */
  judge(caller: Caller): Promise<void>;
}

/** The names of its spaces begin with `prefix`. */
export type SpaceUseKind = new (context: SpaceContext, prefix: string) => SpaceUse;

export const AT_REST = { timeoutMs: 20_000 };

/** Whether the cluster has changes, indexes and jobs, as far as this client knows. */
export function hasMarks({ db }: Caller): boolean {
  return capabilitiesOf(db.topology?.format ?? 0).markedSpaces;
}

/** Whether `isDone` comes within that time. */
export async function comesWithin(caller: Caller, ms: number, isDone: () => unknown): Promise<boolean> {
  for (let [leftMs, stepMs] = [ms, 50]; !(await isDone()); leftMs -= stepMs, stepMs = Math.min(1000, stepMs + 50)) {
    if (leftMs <= 0) return false;
    await caller.sleep(stepMs);
  }
  return true;
}
