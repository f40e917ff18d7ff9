import type { Mutant } from './mutants.js';

const PLANTED: readonly Mutant[] = [
  {
    name: 'rights-stay-behind',
    why: "A script goes to its proposer without its sender's rights.",
    file: 'dist/src/redis/proposer/command-screen.js',
    find: 'const words = this.#rightsCommands.get(rights)',
    replace: 'return; const words = this.#rightsCommands.get(rights)',
  },
  {
    name: 'script-names-its-key',
    why: "A proposer checks the name that a script gives its key, and not the operation's key.",
    file: 'dist/src/redis/proposer/transaction-runner.js',
    find: 'textBytes(this.#facts.key)',
    replace: 'undefined',
  },
  {
    name: 'refused-script-keeps-its-writes',
    why: 'What a script has written before a refusal is committed.',
    file: 'dist/src/redis/commands/core/key-space.js',
    find: 'this.senderRights !== undefined && isRefusal(reply)',
    replace: 'false',
  },
];

const PLANTED_IN_RANGES: readonly Mutant[] = [
  {
    name: 'select-keeps-its-number',
    why: "SELECT takes the client's number for the cluster's.",
    file: 'dist/src/redis/commands/server/connection-commands.js',
    find: 'missingRight: missingToSelect, databaseArguments: () => [0]',
    replace: '',
  },
  {
    name: 'flushall-empties-neighbour',
    why: 'FLUSHALL of a key with its own databases empties one more.',
    file: 'dist/src/redis/commands/keys/all-keys.js',
    find: 'context.range.databases.map(',
    replace: '[...context.range.databases, context.range.first + context.range.count].map(',
    also: [
      { file: 'dist/src/model/rights.js', find: 'return this.#databases[database] === 1;', replace: 'return true;' },
    ],
  },
  {
    name: 'shard-is-16-for-all-keys',
    why: "A client of Redis Cluster gets database 16, and not its key's first.",
    file: 'dist/src/redis/cluster/shard-port.js',
    find: 'isAll ? PARTITIONED_DATABASES : first',
    replace: 'PARTITIONED_DATABASES',
    also: [
      { file: 'dist/src/model/rights.js', find: 'return this.#databases[database] === 1;', replace: 'return true;' },
    ],
  },
  {
    name: 'flushall-leaves-the-shard',
    why: 'FLUSHALL of a client of Redis Cluster empties all databases.',
    file: 'dist/src/redis/commands/keys/all-keys.js',
    find: "name === 'FLUSHALL' && !context.range.isAll",
    replace: "name === 'FLUSHALL' && context.rights !== undefined",
  },
  {
    name: 'pattern-hears-all-ranges',
    why: 'A pattern matches the channels of other access keys.',
    file: 'dist/src/messages/interests.js',
    find: 'space === ownSpace &&',
    replace: '',
  },
  {
    name: 'event-has-number-of-cluster',
    why: "A keyspace channel has the cluster's number of the database.",
    file: 'dist/src/redis/events/keyspace-publisher.js',
    find: 'this.#range.numberOf(database)',
    replace: 'database',
  },
  {
    name: 'denial-of-flushes-stays-behind',
    why: 'A script takes the rights of its sender to the proposer, without the denial of flushes.',
    file: 'dist/src/redis/proposer/sent-commands.js',
    find: 'JSON.stringify([keyId, grants])',
    replace: 'JSON.stringify([keyId, { ...grants, flush: undefined }])',
  },
];

const PLANTED_IN_ROTATIONS: readonly Mutant[] = [
  {
    name: 'rekey-reply-is-ignored',
    why: 'The dialing node ends a link for its old key, although the peer has proved the new one.',
    file: 'dist/src/cluster/links/link-key.js',
    find: 'this.#offered = key;',
    replace: '',
  },
  {
    name: 'rekeyed-session-keeps-its-deadline',
    why: 'A connection that has changed its key within the grace gets none in the next rotation.',
    file: 'dist/src/server/removed-keys.js',
    find: 'this.#closesAtMs.delete(session);',
    replace: '',
  },
];

export const RIGHTS_MUTANTS: readonly Mutant[] = [
  ...PLANTED.map((mutant) => ({ ...mutant, workload: 'rights' })),
  ...PLANTED_IN_RANGES.map((mutant) => ({ ...mutant, workload: 'ranges' })),
  ...PLANTED_IN_ROTATIONS.map((mutant) => ({ ...mutant, workload: 'key-rotations' })),
  {
    name: 'removal-spares-counters',
    why: 'The removal of an application deletes its keys, and leaves its counters.',
    workload: 'applications',
    file: 'dist/src/storage/index/application-bytes.js',
    find: 'if (candidates === undefined)',
    replace: 'if (candidates === undefined || isCounter)',
  },
  {
    name: 'removal-takes-the-neighbour',
    why: 'The prefix of an application lacks its colon.',
    workload: 'applications',
    file: 'dist/src/storage/index/application-tally.js',
    find: 'Buffer.from(keyPrefixOf(application.name))',
    replace: 'Buffer.from(application.name)',
    also: [
      { file: 'dist/src/storage/index/application-bytes.js', find: 'if (byte === COLON)', replace: 'if (at > start)' },
    ],
  },
  {
    name: 'overwritten-value-stays-counted',
    why: 'A value counts against the limit of its application after it was overwritten.',
    workload: 'applications',
    file: 'dist/src/storage/index/key-directory.js',
    find: 'this.applications.count(partition, heldView, heldOffset, -1);',
    replace: '',
  },
];
