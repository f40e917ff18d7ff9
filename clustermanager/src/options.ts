import type { Address, Client } from '@memdb/client';

export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

/** Logs and metrics of the process that the manager runs in. Calls never throw. */
export interface ManagerTelemetry {
  log(level: 'debug' | 'info' | 'warn' | 'error', event: string, fields?: LogFields): void;
  counter(name: string, help: string, labels?: LogFields): { value: number };
  gauge(name: string, help: string, read: () => number, labels?: LogFields): void;
  /** Prometheus text. */
  metricsText(): Promise<string>;
}

/** A key that both sides of a connection to a node hold. */
export interface SharedKey {
  readonly id: string;
  readonly secret: Uint8Array;
}

/**
 * What a command of Redis answers. Bytes and strings are values, a `Status` is a word of the server's own. An `Error` says why
 * the command was refused; its `cause` is a `MemDbError` where the cluster refused it.
 */
export type CommandReply =
  | null
  | number
  | bigint
  | string
  | Uint8Array
  | { readonly status: string }
  | Error
  | readonly CommandReply[];

/** A command and its arguments. */
export type CommandWords = readonly Uint8Array[];

/** Is told the bytes of each reply as it comes. It throws MemDbError for one that is not to be kept: that is the reply then. */
export interface ReplyBound {
  admitRead(bytes: number): void;
  /** Of a command that may have written. */
  admitWrite(bytes: number): void;
}

/** Runs commands of Redis on the data of a cluster. */
export interface CommandRunner {
  /** A reply for each. Commands on the same key run one after the other, all others side by side. */
  run(commands: readonly CommandWords[], bound: ReplyBound): Promise<readonly CommandReply[]>;
  /** The same in one step, as MULTI and EXEC do; an `Error` where they fail as a whole. */
  transact(commands: readonly CommandWords[], bound: ReplyBound): Promise<readonly CommandReply[] | Error>;
}

export interface ManagerOptions {
  /** Of the cluster, for people. */
  readonly clusterName: string;
  /** Of the program. */
  readonly version: string;
  /** Some nodes, to find the rest. */
  readonly seeds: readonly Address[];
  /** Keys of administrators, which are accepted at login. The manager shows the first one to the nodes. */
  readonly adminKeys: readonly [SharedKey, ...SharedKey[]];
  /** Keys of programs. With the first one the manager asks for data; without any it serves none. */
  readonly clientKeys: readonly SharedKey[];
  readonly listen: Address;
  /** For clients of gRPC; undefined: none can connect. */
  readonly grpcListen: Address | undefined;
  /** A bearer token that is always accepted; none when undefined. */
  readonly token: string | undefined;
  /** The same for data alone. */
  readonly dataToken: string | undefined;
  /** Longest value that the nodes take. */
  readonly valueBytesMax: number;
  /** Makes what runs commands of Redis through `db`. `keyCount` is about how many keys there are. */
  readonly commands: (db: Client, keyCount: () => number) => CommandRunner;
  /** How long a token from `POST /login` is valid. */
  readonly sessionMs: number;
  /** Origins that browsers may call from, besides the manager's own. Empty: CORS is off. */
  readonly corsOrigins: readonly string[];
  /** PEM texts; plain HTTP when undefined. */
  readonly tls: { readonly cert: string; readonly key: string } | undefined;
  /** How the nodes are dialed: with TLS, trusting the authorities of that file or those of Node.js; plain when undefined. */
  readonly nodeTls: { readonly caFile: string | undefined } | undefined;
  readonly telemetry: ManagerTelemetry;
}
