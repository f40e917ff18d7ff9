import type { Message } from '@memdb/protocol';
import { DATABASES } from './database-prefix.js';

export interface NoticeListener {
  onMessage(topic: string, message: Message): void;
  onGap(): void;
}

/** How the parts of nodes tell each other something, at most once (PROTOCOL.md, "Messages"). It needs cluster format 4. */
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

/** Replicas say there what the applications store: all of it in cluster format 6, and later what has changed. */
export const USAGE_TOPIC = 'u';
export const USAGE_CHANGES_TOPIC = 'v';
/** Nodes say there which stages of the removal of applications they have finished. */
export const REMOVALS_TOPIC = 'x';

const EVENTS_TOPICS: readonly string[] = Array.from({ length: DATABASES }, (_, database) => `e${database}`);

/** The topic of a database's `RoundEvents`. Hot path. */
export function eventsTopic(database: number): string {
  return EVENTS_TOPICS[database];
}
