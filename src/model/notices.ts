import { DATABASES } from './database-prefix.js';

/** How the parts of nodes tell each other something, at most once (PROTOCOL.md, "Messages"). It needs cluster format 4. */
export interface Notices {
  /** Whether any node listens, this one included. */
  hasListeners(topic: string): boolean;
  /** A node that cannot keep up is left out. */
  notify(topic: string, payload: Uint8Array): void;
}

const EVENTS_TOPICS: readonly string[] = Array.from({ length: DATABASES }, (_, database) => `e${database}`);

/** The topic of a database's `RoundEvents`. Hot path. */
export function eventsTopic(database: number): string {
  return EVENTS_TOPICS[database];
}
