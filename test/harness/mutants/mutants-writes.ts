import type { Mutant } from './mutants.js';

const COORDINATOR = 'dist/src/keys/writes.js';
const CONTESTED = 'dist/src/keys/contested-writes.js';
const QUEUES = 'dist/src/replicas/write-queues.js';
const STREAM = 'dist/src/replicas/outgoing-stream.js';
const INBOUND = 'dist/src/replicas/incoming-stream.js';

/** Planted in the write path: stamping, streaming, acknowledgement, catch-up. */
export const WRITE_MUTANTS: readonly Mutant[] = [
  {
    name: 'appends-what-it-cannot-complete',
    why: 'A node has no admission control, so client writes use up the log space that replication needs.',
    file: 'dist/src/replicas/write-load.js',
    find: 'refusal(inflight, bytes) {',
    replace: 'refusal() { return undefined;',
    also: [
      {
        file: 'dist/src/storage/log/active-log.js',
        find: 'return !supply.full && !writer.full &&',
        replace: 'return false &&',
      },
    ],
    workload: 'overload',
  },
  {
    name: 'quorum-one-too-small',
    why: 'A quorum is one replica less than a majority.',
    file: 'dist/src/cluster/epochs/quorum.js',
    find: 'return { current: set.majority, next: set.nextMajority };',
    replace: 'return { current: set.majority - 1, next: set.nextMajority };',
  },
  {
    name: 'counts-across-stamps',
    why: 'A replica that refused a write counts as storing it once it acknowledges a later LSN.',
    test: 'test/keys/writes.superseded.sim.test.ts',
    file: CONTESTED,
    find: 'write.lsn) & ~write.refusers(set);',
    replace: 'write.lsn);',
  },
  {
    name: 'superseded-counts-as-stored',
    why: 'A replica that answers "superseded" to a write counts as one that stored it.',
    test: 'test/keys/writes.superseded.sim.test.ts',
    file: COORDINATOR,
    find: 'this.#contested.onRefused(write, member, refusal);',
    replace: ';',
  },
  {
    name: 'commit-point-one-too-far',
    why: 'The commit point advances with one replica less than a quorum.',
    file: QUEUES,
    find: 'return sorted[needed - 1];',
    replace: 'return sorted[Math.max(0, needed - 2)];',
  },
  {
    name: 'own-record-counts-before-sync',
    why: 'The coordinator counts itself towards the quorum before its record is durable.',
    file: COORDINATOR,
    find: 'return this.#options.store.durableLsn;',
    replace: 'return this.#options.store.lastLsn;',
  },
  {
    name: 'unknown-as-not-applied',
    why: 'A write whose deadline passed after it was stored is reported as not applied.',
    file: 'dist/src/requests/write-errors.js',
    find: "export const WRITE_TIMEOUT = { code: 'timeout', outcome: 'unknown',",
    replace: "export const WRITE_TIMEOUT = { code: 'timeout', outcome: 'not-applied',",
  },
  {
    name: 'stamp-ignores-stored',
    why: 'A new stamp may be below that of the version that the coordinator already stores.',
    file: COORDINATOR,
    find: 'const counter = lamport.next(currentCounter);',
    replace: 'const counter = lamport.next(0) - 3;',
  },
  {
    name: 'restamp-keeps-order-no-more',
    why: 'A write that is stamped again overtakes a later one to the same key that waits behind it.',
    test: 'test/keys/writes.once.sim.test.ts',
    file: CONTESTED,
    find: 'const at = writes.findLastIndex(',
    replace: 'const at = writes.findIndex(',
    also: [
      {
        file: CONTESTED,
        find: '|| writes.slice(at + 1).some(({ request }) => request.target.session === session)',
        replace: '',
      },
    ],
  },
  {
    name: 'deadline-ignored',
    why: 'A write that cannot be acknowledged waits for ever.',
    test: 'test/replicas/write-queues.sim.test.ts',
    file: QUEUES,
    find: 'if (target === undefined || !isDue(deadline, queue.hash(slot)))',
    replace: 'if (true)',
  },
  {
    name: 'forwarder-resends-write',
    why: 'A plain write without a bound is sent to another replica when the connection to the first is lost.',
    file: 'dist/src/requests/forwarder.js',
    find: 'if (isRead(opcode) || forwarded.window !== 0) forwarded.body =',
    replace: 'forwarded.body =',
  },
  {
    name: 'forwarder-overtakes-itself',
    why: 'A write is forwarded to another replica while an earlier one of its connection waits for the first.',
    test: 'test/requests/forwarder.order.sim.test.ts',
    file: 'dist/src/requests/forwarded-requests.js',
    find: 'const isSameRoute = earlier.member === member && earlier.repeat === undefined && (earlier.operation !== undefined) === isSerial;',
    replace: 'const isSameRoute = true;',
  },
  {
    name: 'forwarder-lost-as-not-applied',
    why: 'A forwarded write whose connection is lost is reported as not applied.',
    file: 'dist/src/requests/forwarded-replies.js',
    find: "const WRITE_CONNECTION_LOST = { code: 'connection-lost', outcome: 'unknown',",
    replace: "const WRITE_CONNECTION_LOST = { code: 'connection-lost', outcome: 'not-applied',",
  },
  {
    name: 'session-token-ignored',
    why: "A client's session token does not advance the node's Lamport clock.",
    test: 'test/model/lamport-clock.test.ts',
    file: 'dist/src/model/lamport-clock.js',
    find: 'this.observe(counter); return true;',
    replace: 'return true;',
  },
  {
    name: 'clock-lease-ignored',
    why: 'After a restart the Lamport clock resumes from the highest counter in the log instead of its lease.',
    test: 'test/node/recovery.clock-lease.sim.test.ts',
    file: 'dist/src/node/recovery.js',
    find: 'start: Math.max(readClockLeaseBound(store), store.highestLamportCounter())',
    replace: 'start: store.highestLamportCounter()',
  },
  {
    name: 'counter-starts-at-zero',
    why: 'A restart resets the Lamport clock to zero.',
    file: 'dist/src/node/recovery.js',
    find: 'start: Math.max(readClockLeaseBound(store), store.highestLamportCounter())',
    replace: 'start: 0',
  },
  {
    name: 'acknowledges-run-before-sync',
    why: 'A replica acknowledges a run of records before it is durable.',
    file: INBOUND,
    find: 'if (this.#store.lastLsn <= this.#store.durableLsn) this.onDurable(this.#store.durableLsn);',
    replace: 'this.onDurable(this.#store.lastLsn);',
  },
  {
    name: 'refusal-not-named',
    why: 'A replica acknowledges a run of records without reporting the one that it refused.',
    workload: 'serial',
    file: INBOUND,
    find: 'this.#refusals.push({ lsn, counter, node, flags: (serial ? REFUSED_SERIAL : 0) | doubt });',
    replace: '',
  },
  {
    name: 'acknowledges-behind-a-refused-run',
    why: 'A run of records after a refused run is acknowledged, which implicitly acknowledges both.',
    test: 'test/replicas/incoming-stream.test.ts',
    file: INBOUND,
    find: 'if (streamId === this.#refusedStreamId) return;',
    replace: '',
  },
  {
    name: 'cursor-takes-the-maximum',
    why: 'The cursor of a peer moves to what was sent, whatever the peer acknowledged.',
    file: STREAM,
    find: 'if (lsn > this.acknowledgedLsn) this.acknowledgedLsn = lsn;',
    replace: 'this.acknowledgedLsn = this.#sentLsn;',
  },
  {
    name: 'cursor-moves-while-down',
    why: 'The cursor of a peer advances while the peer is down.',
    file: STREAM,
    find: 'if (this.idle) this.acknowledgedLsn',
    replace: 'if (this.idle || this.#state.kind === "down") this.acknowledgedLsn',
  },
  {
    name: 'catch-up-drops-deletes',
    why: 'Catch-up omits tombstones.',
    file: 'dist/src/replicas/outgoing-streams.js',
    find: 'const isPlain = cursor.kind === RecordKind.value || cursor.kind === RecordKind.tombstone;',
    replace: 'const isPlain = cursor.kind === RecordKind.value;',
  },
  {
    name: 'catch-up-begins-late',
    why: 'A peer that comes back is caught up from the end of the log.',
    file: STREAM,
    find: "this.#state = { kind: 'catching-up', cursor: this.#options.store.logCursor(this.acknowledgedLsn) };",
    replace:
      "this.#state = { kind: 'catching-up', cursor: this.#options.store.logCursor(this.#options.store.lastLsn) };",
  },
];
