import type { Message } from '@memdb/protocol';
import { DATABASES } from './database-prefix.js';

export interface NoticeListener {
  onMessage(topic: string, message: Message): void;
  onGap(): void;
}

/** How the parts of nodes tell each other something, at most once (PROTOCOL.md, "Messages"). */
export interface Notices {
  /** Whether any node listens, this one included. */
  hasListeners(topic: string): boolean;
  /** A node that cannot keep up is left out. */
  notify(topic: string, payload: Uint8Array): void;
  listen(topic: string, listener: NoticeListener): void;
  unlisten(topic: string, listener: NoticeListener): void;
}

/** Replicas say there how large the atomic databases that evict may be. */
export const BUDGETS_TOPIC = 'b';

/** Carries no message. A node listens there while it needs the reports of `USAGE_CHANGES_TOPIC`. */
export const USAGE_TOPIC = 'u';
/** Replicas say there how the use of applications has changed, and nodes request what they have missed. */
export const USAGE_CHANGES_TOPIC = 'v';
/** Nodes say there which stages of the removal of applications they have finished. */
export const REMOVALS_TOPIC = 'x';

const EVENTS_TOPICS: readonly string[] = Array.from({ length: DATABASES }, (_, database) => `e${database}`);

/** The topic of a database's `RoundEvents`. Hot path. */
export function eventsTopic(database: number): string {
  return EVENTS_TOPICS[database];
}
