import type { Address, Client } from '@memdb/client';
import type { EvictionPolicy, RoomReports, WireApplication, WireTopology } from '@memdb/protocol';

export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

/** Logs and metrics of the process that the manager runs in. Calls never throw. */
export interface ManagerTelemetry {
  log(level: 'debug' | 'info' | 'warn' | 'error', event: string, fields?: LogFields): void;
  counter(name: string, help: string, labels?: LogFields): { value: number };
  gauge(name: string, help: string, read: () => number, labels?: LogFields): void;
  /** Returns all metrics in the Prometheus text format. */
  metricsText(): Promise<string>;
}

/** An access key that authenticates connections to nodes. */
export interface SharedKey {
  readonly id: string;
  readonly secret: Uint8Array;
}

export interface ClientKey extends SharedKey {
  /** Whether the key may not do everything. The nodes know its rights, and enforce them. */
  readonly isRestricted?: boolean;
  /** The same for all keys of one application. What the manager keeps for one of them serves the others too. */
  readonly owner?: string | undefined;
  /** The name of the application whose secret it is. */
  readonly application?: string | undefined;
}

/**
 * The reply to a Redis command. Bytes and strings are values; `status` is a simple string such as OK. An `Error` says
 * why the command failed. It has a `MemDbError` as its `cause` if the cluster refused the command, and the property
 * `hasWritten` if a script wrote before it failed.
 */
export type CommandReply =
  null | number | bigint | string | Uint8Array | { readonly status: string } | Error | readonly CommandReply[];

/** A Redis command as a list of byte strings: its name, then its arguments. */
export type CommandWords = readonly Uint8Array[];

/** Limits the memory of Redis replies. Its methods get each reply's size, and throw MemDbError to reject the reply. */
export interface ReplyBound {
  admitRead(bytes: number): void;
  /** Accounts for the reply to a command that may have written, which is therefore rejected only as a last resort. */
  admitWrite(bytes: number): void;
}

/** Logs a warning together with the access key's name and the address of a request's sender. */
export type CallerLog = (event: string, fields: LogFields) => void;

/** Runs commands of Redis on the data of a cluster. */
export interface CommandRunner {
  /** The runner for the keys in a space. */
  inSpace(space: Uint8Array): CommandRunner;
  /** Returns one reply per command. Commands on the same key run in order, all others concurrently. */
  run(commands: readonly CommandWords[], bound: ReplyBound, log: CallerLog): Promise<readonly CommandReply[]>;
  /** Runs the commands as MULTI and EXEC do. Returns an `Error` if the transaction fails as a whole. */
  transact(
    commands: readonly CommandWords[],
    bound: ReplyBound,
    log: CallerLog,
  ): Promise<readonly CommandReply[] | Error>;
}

interface ApplicationSettings {
  readonly memory?: string | number | undefined;
  readonly eviction?: EvictionPolicy | undefined;
  readonly databases?: number | undefined;
}

/** What an administrator does with applications. A refusal is an error with a `code`. */
export interface ApplicationActions {
  create(name: string, settings: ApplicationSettings & { readonly takeOver?: string | undefined }): Promise<object>;
  show(name: string): Promise<object>;
  set(name: string, settings: ApplicationSettings): Promise<object>;
  /** A retry with the same `requestId` gets the secret of the first request. */
  rotate(name: string, requestId?: string): Promise<object>;
  finishRotation(name: string): Promise<object>;
  remove(name: string): Promise<object>;
}

/** A reconfiguration that gives data to the nodes that are there. */
export type FillingChange =
  { readonly kind: 'rebalance' } | { readonly kind: 'leave' | 'remove'; readonly node: number };

/** The credentials that a manager accepts. They can change while it runs. */
export interface ManagerAccess {
  /** The admin keys that are accepted at login. The manager connects to the nodes with the first that they accept. */
  readonly adminKeys: readonly SharedKey[];
  /** The access keys of role `client`, used for the data routes. Without one the manager serves no data. */
  readonly clientKeys: readonly ClientKey[];
  /** The keys whose tokens open the state of the cluster, but no data and no action. Default: none. */
  readonly viewerKeys?: readonly SharedKey[];
  /** A static admin bearer token that is always accepted; undefined if there is none. */
  readonly token: string | undefined;
  /** A static bearer token that is accepted only for the data routes; undefined if there is none. */
  readonly dataToken: string | undefined;
}

export interface ManagerOptions extends ManagerAccess {
  /** The cluster's name, used only for display. */
  readonly clusterName: string;
  /** MemDB's release, for the OpenAPI document. */
  readonly version: string;
  /** Addresses of some nodes, through which the manager discovers the rest. */
  readonly seeds: readonly Address[];
  readonly listen: Address;
  /** The address on which to serve gRPC; undefined turns gRPC off. */
  readonly grpcListen: Address | undefined;
  /** The largest value, in bytes, that the nodes accept. */
  readonly valueBytesMax: number;
  /**
   * Creates the runner for Redis commands. `keyCount` estimates the number of keys in the cluster. `keyId` is the client
   * key that has logged in; undefined for an admin token and for `dataToken`.
   */
  readonly commands: (db: Client, keyCount: () => number, database: number, keyId?: string) => CommandRunner;
  /** Without it the manager only lists applications, and admits none. */
  readonly applications?: {
    readonly actionsOf: (admin: Client) => ApplicationActions;
    /** Hears of each change, and answers with `setAccess`. */
    readonly onChange: (all: readonly WireApplication[]) => void;
  };
  /** Why the nodes lack the room for a change; `override` names the way to go on anyway. Without it the manager checks no room. */
  readonly roomRefusal?: (
    topology: WireTopology,
    change: FillingChange,
    reports: RoomReports,
    override: string,
  ) => { readonly code: string; readonly message: string } | undefined;
  /** How long a token from `POST /login` is valid. */
  readonly sessionMs: number;
  /** Origins that browsers may call from, besides the manager's own. Empty: CORS is off. */
  readonly corsOrigins: readonly string[];
  /** The server's TLS certificate and private key in PEM; undefined serves plain HTTP. */
  readonly tls: { readonly cert: string; readonly key: string } | undefined;
  /** TLS towards the nodes, trusting `caFile` or else the authorities of Node.js. Undefined means no TLS. */
  readonly nodeTls: { readonly caFile: string | undefined } | undefined;
  readonly telemetry: ManagerTelemetry;
}

/** The name of whoever sends a static token. */
export const FIXED_TOKEN_NAME = 'configured-token';
