import type { Broker } from '../../messages/broker.js';
import type { KeyEvent } from '../../model/key-events.js';
import type { LamportClock } from '../../model/lamport-clock.js';
import type { Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import type { ClientMemory } from '../../server/admission/client-memory.js';
import type { Operations } from '../../server/operations.js';

export interface FeedOptions {
  readonly operations: Operations;
  readonly memory: ClientMemory;
  readonly broker: Broker;
  readonly lamport: LamportClock;
  readonly timers: Timers;
  readonly turn: Turn;
}

/** `missed`: events are lost. `unreachable`: the database cannot be read. `link`: another node was lost, or has returned. */
export type Gap = 'missed' | 'unreachable' | 'link';

export interface FeedListener {
  /** Whether it hears all databases, of which most are never used. */
  readonly isOfAll?: boolean;
  onEvents(events: readonly KeyEvent[], database: number): void;
  onGap(gap: Gap): void;
}

/** The changes of one database, for all connections of a node. */
export interface Feed {
  readonly listeners: Set<FeedListener>;
  /** Whether its listeners get every later change, or a gap. */
  readonly isReady: boolean;
  /** Resolves once it `isReady`. Rejects with a `MemDbError`. */
  whenReady(): Promise<void>;
  close(): void;
}
