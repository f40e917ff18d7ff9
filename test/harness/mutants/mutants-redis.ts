import type { Mutant } from './mutants.js';

const ROUTER = 'dist/src/server/key-router.js';
const APPLY = 'dist/src/serial/apply.js';

/** Planted where the clients of the Redis endpoint would notice: in the order of pipelines, locks and transactions. */
export const REDIS_MUTANTS: readonly Mutant[] = [
  {
    name: 'promises-stay-behind',
    why: 'A partition moves without the Paxos promises of its replicas.',
    workload: 'redis-moves',
    file: 'dist/src/storage/index/serial-intake.js',
    find: 'const held = this.#readLocalState(namespace, hash, key);',
    replace:
      'const held = this.#readLocalState(namespace, hash, key); if (sent.accepted.counter === 0 && held.promised.counter === 0) { if (replacesLocalState(sent, held)) this.#states.appendPlainVersion(hash, key, sent); return; } sent = { ...sent, promised: sent.accepted };',
  },
  {
    name: 'late-answer-is-a-fast-clock',
    why: "A peer's clock reading is dated to the request, however late the answer arrives.",
    workload: 'redis-cuts',
    file: 'dist/src/cluster/links/peer-link.js',
    find: 'requestedMs: asked.atMs, heardMs,',
    replace: 'requestedMs: asked.atMs, heardMs: asked.atMs,',
  },
  {
    name: 'read-passes-a-plain-write',
    why: 'A quorum read begins while an earlier write of its connection is on its way to the other replicas.',
    workload: 'redis-moves',
    file: ROUTER,
    find: '(isHere && !isSerial && isWrite) ||',
    replace: '(isHere && !isSerial) ||',
  },
  {
    name: 'read-passes-a-forwarded-write',
    why: 'A quorum read is forwarded behind an earlier write of its connection, without waiting for it.',
    workload: 'redis-moves',
    file: 'dist/src/replies/forwarder.js',
    find: '!(isSameRoute && (isWrite || isSerial))',
    replace: '!isSameRoute',
  },
  {
    name: 'refused-write-judged-again',
    why: 'A retried round re-evaluates a refused write, after the later writes of its first proposal.',
    workload: 'redis-moves',
    file: APPLY,
    find: 'if (operation.proposed !== undefined && reuseProposedResult(draft, operation))',
    replace: "if (operation.proposed?.[0].result.kind === 'applied' && reuseProposedResult(draft, operation))",
  },
  {
    name: 'retry-comes-after-a-later-write',
    why: 'A write that is sent again to another replica is applied after a later one of its connection.',
    workload: 'redis',
    file: APPLY,
    find: 'sequence !== 0 && remembered.hasLaterWriteOfConnection(operation)',
    replace: 'false',
  },
  {
    name: 'write-follows-a-forwarded-read',
    why: 'A serial write is forwarded without waiting for an earlier read, which may then be retried after it.',
    workload: 'redis',
    file: 'dist/src/replies/forwarder.js',
    find: 'isRead(earlier.opcode) ? awaitsReads :',
    replace: 'isRead(earlier.opcode) ? awaitsReads && !(isSameRoute && isSerial) :',
  },
  {
    name: 'watch-takes-absences-as-equal',
    why: 'EXEC runs although its watched key was set and deleted.',
    workload: 'redis',
    file: 'dist/src/redis/proposer/run-step.js',
    find: 'const { stamp } = this.#facts;',
    replace: "const { stamp } = this.#facts; if (isPresent === 0) return keys.get('') === undefined;",
  },
  {
    name: 'exec-replaces-any-absence',
    why: 'EXEC stores its result although the watched key was set and deleted while it ran.',
    workload: 'redis',
    file: 'dist/src/redis/old-format/compare-and-set.js',
    find: 'content.value === undefined && !isWatched',
    replace: 'content.value === undefined',
  },
  {
    name: 'readonly-weakens-deletions',
    why: 'After READONLY, DEL asks one replica whether the key exists.',
    workload: 'redis-cuts',
    file: 'dist/src/redis/dispatch/key-plans.js',
    find: 'isLookup && door.mayBeStale',
    replace: 'door.mayBeStale',
  },
  {
    name: 'fast-path-prefixes-plain-keys-only',
    why: 'In a database above 0, the serial commands of the fast path use the keys of database 0.',
    workload: 'redis-databases',
    file: 'dist/src/redis/endpoint/fast-path.js',
    find: 'key.point(bytes, view, keyStart, keyLength);',
    replace: 'key.point(command.bytes, command.view, command.starts[1], command.lengths[1]);',
  },
];
