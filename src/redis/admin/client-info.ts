import type { ClientKey } from '../endpoint/password.js';

/** The settings of one client connection. */
interface ClientSettings {
  readonly id: number;
  readonly remote: string;
  readonly name: string;
  readonly database: number;
  readonly key: Pick<ClientKey, 'id' | 'rights'> | undefined;
  /** Set at a shard's port. */
  readonly shard: { readonly address: string } | undefined;
  readonly version: number;
  readonly isReadOnly: boolean;
  readonly library: string;
  readonly libraryVersion: string;
  /** Set to close the connection after the reply to its current command. */
  isEnding: boolean;
}

/** What CLIENT LIST and CLIENT INFO report about a connection. */
export interface ClientInfo {
  readonly state: ClientSettings;
  readonly ageMs: number;
  readonly idleMs: number;
  readonly lastCommand: string;
  readonly channels: number;
  readonly patterns: number;
  readonly shards: number;
  /** What it hears messages on. */
  readonly topics: () => readonly string[];
  readonly isBlocked: boolean;
  readonly isMonitor: boolean;
  readonly tracking: {
    readonly flags: string;
    readonly redirect: number;
    /** Sends it an invalidation of these keys, or of all. Returns false if it is closed. */
    receive(keys: readonly string[] | null): boolean;
  };
  /** The number and size of the commands queued since MULTI; undefined outside a transaction. */
  readonly queued: { readonly commands: number; readonly bytes: number } | undefined;
  /** Bytes received from the client whose commands have not started yet. */
  readonly inputBytes: number;
  readonly outputBytes: number;
  /** Closes the connection at once. */
  readonly close: (reason: string) => void;
  /** Ends its blocking command. Returns whether it had one. */
  readonly unblock: (ending: 'timeout' | 'error') => boolean;
}
