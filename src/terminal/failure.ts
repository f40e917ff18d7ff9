import { MemDbError, withoutOutcome } from '@memdb/protocol';
import { CommanderError } from 'commander';
import { ConfigError, type ConfigProblem } from '../config/config-error.js';
import { DiskError } from '../ports/disk.js';
import { ObjectStoreError } from '../ports/object-store.js';
import { StorageError } from '../storage/log/storage-error.js';
import { CliError, ExitCode, messageOf } from './cli-error.js';

/** Describes a failed command: a code and other fields for scripts, a message and a hint for people. */
export interface Failure {
  readonly code: string;
  readonly message: string;
  readonly exitCode: ExitCode;
  /** Advice on what to do next. */
  readonly hint?: string | undefined;
  readonly outcome?: 'not-applied' | 'unknown';
  readonly retryable?: boolean;
  /** The number or address of the node that the error concerns. */
  readonly node?: string | number | undefined;
  /** For a serial (Paxos) operation with an unknown outcome: the id with which the client's `resolve` finds it out. */
  readonly operationId?: string | undefined;
  readonly problems?: readonly ConfigProblem[];
}

/** Error codes that mean that no suitable node was reached, or that the cluster cannot serve the request right now. */
const unreachableCodes: ReadonlySet<string> = new Set([
  'unavailable',
  'timeout',
  'connection-lost',
  'not-founded',
  'shutting-down',
]);

const hintsByErrorCode: Readonly<Record<string, string>> = {
  'not-permitted':
    'use another key, or change its role, or its read, write and databases, in the keys file of the nodes',
  'wrong-cluster': 'the URL names nodes of different clusters, or this node moved; check the addresses',
  'wrong-type': 'memdb get KEY shows the first elements of a collection, and memdb explain KEY its replicas',
  timeout: 'the cluster may be slow or cut off; try a longer --timeout',
  'not-founded':
    'start the other nodes; a new cluster needs all founders (the first entries of cluster.seeds). If most nodes are gone for good, memdb promote goes on with the others, or memdb salvage saves their data',
};

/** Where a command found its cluster: in `--url` or `MEMDB_URL`, in `./.memdb`, or in the files of an installed node. */
export type ClusterOrigin = 'url' | 'dev' | 'node';

/** Hints by `ClusterOrigin`, for three cases: no node answers, the key is refused, or an admin key is required. */
const hintsByOrigin: Readonly<Record<ClusterOrigin, Readonly<Record<'nobody' | 'key' | 'admin', string>>>> = {
  url: {
    nobody: 'is a cluster running there? Start its nodes, or check the hosts and ports in --url or MEMDB_URL',
    key: 'check key id and secret in --url or MEMDB_URL against the keys file of the nodes',
    admin:
      'this command needs a key of role admin in --url or MEMDB_URL; `memdb dev` prints that of its cluster, others have it in the keys file of the nodes',
  },
  dev: {
    nobody:
      'the development cluster in ./.memdb does not answer: end `memdb dev` if it still runs, and start it again. The data stays',
    key: 'another cluster runs on the ports of the one in ./.memdb: stop it, or start this one with another --port',
    admin: 'another cluster runs on the ports of the one in ./.memdb: stop it, or start this one with another --port',
  },
  node: {
    nobody:
      "this is the cluster of this machine's node. Is the node running? `systemctl status memdb` says so, and `memdb server --print-config` shows its addresses. --url or MEMDB_URL names another cluster",
    key: "the key is the first admin key in this machine's auth.keys_file; all nodes need the same keys file",
    admin:
      "this command needs a key of role admin, in this machine's auth.keys_file and in that of every other node; `memdb keygen --role admin` prints one to append",
  },
};

const lookupHint =
  'a host name does not resolve on this machine, so the cluster may be well: check the names, and the DNS. If they are right, see that the nodes run';

const leadingDashHint = 'put -- before a value that begins with a dash, as in: memdb set KEY -- -x';

/** How far a command got before it failed. This determines the exit code and the hint for an error. */
export interface CommandState {
  /** Set once the cluster has answered. */
  connected: boolean;
  /** Set by commands that change data. An unanswered write has an unknown outcome; an unanswered read just failed. */
  mayWrite: boolean;
  /** Set once the command may have taken partial effect: a hint that says so, and how to resume after a failure. */
  partlyDone?: string;
  /** Set after a failure while some partitions have no majority: the nodes that are away, and what to do. */
  awayAdvice?: string | undefined;
  /** Set by commands whose exit code says whether the cluster is healthy. One that does not answer is not. */
  isCheck?: boolean;
  /** Set by commands that need a key of role admin. */
  needsAdmin: boolean;
  /** Where the command found the cluster's address and key. Set before it connects. */
  origin?: ClusterOrigin;
}

/** Rewords a usage error from the `commander` library in plainer terms. */
function usageText(message: string): string {
  return message
    .replace(/^error: /, '')
    .replace(/^command-argument value ('.*') is invalid for argument '(\w+)'\./, '$2 cannot be $1.');
}

/** Turns anything thrown by a command into what is printed. Unexpected errors keep their message and exit with 1. */
export function describeFailure(error: unknown, state: CommandState): Failure {
  if (error instanceof CliError) return { code: error.code, message: error.message, exitCode: error.exitCode };
  if (error instanceof MemDbError) return describeMemDbError(error, state);
  if (error instanceof CommanderError) {
    // Commander has printed the help, and gives no message.
    const message = error.code === 'commander.help' ? 'name one of these commands' : usageText(error.message);
    // All our options have two dashes, so this is a value, as in `memdb set key -x`.
    const isValue = error.code === 'commander.unknownOption' && /'-[^-]/.test(message);
    return { code: 'usage', message, exitCode: ExitCode.usage, hint: isValue ? leadingDashHint : undefined };
  }
  if (error instanceof ConfigError) {
    return { code: 'config-invalid', message: error.message, exitCode: ExitCode.failed, problems: error.problems };
  }
  if (error instanceof DiskError) {
    return { code: `disk-${error.kind}`, message: error.message, exitCode: ExitCode.failed };
  }
  if (error instanceof StorageError && error.code === 'no-key')
    return { code: 'encryption-key-needed', message: error.message, exitCode: ExitCode.failed };
  if (error instanceof ObjectStoreError)
    return { code: 'target-failed', message: error.message, exitCode: ExitCode.failed };
  return { code: 'failed', message: messageOf(error), exitCode: ExitCode.failed };
}

function describeMemDbError(error: MemDbError, state: CommandState): Failure {
  const { code, message, outcome, retryable, operationId, node, cause } = error;
  const { mayWrite, partlyDone } = state;
  // If a node answered that it waits for the initial members, that is a better hint than "unreachable".
  const waits = cause instanceof MemDbError && cause.code === 'not-founded';
  const hint = waits
    ? hintsByErrorCode['not-founded']
    : (state.awayAdvice ?? (!state.connected && isLookupFailure(error) ? lookupHint : hintFor(code, state)));
  const ofCommand = partlyDone !== undefined ? 'unknown' : mayWrite ? outcome : 'not-applied';
  return {
    code,
    message: ofCommand === outcome ? message : withoutOutcome(message),
    exitCode: state.isCheck === true ? ExitCode.failed : exitCodeOf(error, mayWrite),
    hint: [partlyDone, hint].filter((text) => text !== undefined).join('; ') || undefined,
    outcome: ofCommand,
    retryable,
    operationId,
    node: node || undefined,
  };
}

function isLookupFailure(error: unknown): boolean {
  return (
    error instanceof Error && (('syscall' in error && error.syscall === 'getaddrinfo') || isLookupFailure(error.cause))
  );
}

function hintFor(code: string, { connected, needsAdmin, origin = 'url' }: CommandState): string | undefined {
  const { nobody, key, admin } = hintsByOrigin[origin];
  if (!connected && unreachableCodes.has(code)) return nobody;
  if (code === 'authentication-failed') return needsAdmin ? admin : key;
  return code === 'not-permitted' && needsAdmin ? admin : hintsByErrorCode[code];
}

function exitCodeOf(error: MemDbError, mayWrite: boolean): ExitCode {
  if (mayWrite && error.outcome === 'unknown') return ExitCode.outcomeUnknown;
  return unreachableCodes.has(error.code) ? ExitCode.unreachable : ExitCode.failed;
}
