import {
  ABOVE_ALL_NAMES,
  encodeAuditDiffering,
  encodeAuditFetch,
  encodeAuditListRequest,
  encodeAuditRoots,
  encodeAuditTableRequest,
  encodeLogNamesRequest,
  encodeRangeRequest,
  encodeScanRequest,
  encodeWatchRequest,
  Flag,
  FRAME_HEADER_BYTES,
  Namespace,
  Opcode,
  PROTOCOL_VERSION,
  Role,
  STREAM_RUN_HEADER_BYTES,
  writeStreamRunHeader,
} from '@memdb/protocol';
import { encodeHints, encodeListingRequest, encodeScopeUses } from '../../../src/keys/ranges/messages.js';
import { BareClient, LEVEL } from '../simulator/actors/bare-client.js';
import { SIM_PORT, SimCluster } from '../simulator/world/sim-cluster.js';
import { SimSession } from '../simulator/world/sim-session.js';
import { SimWorld } from '../simulator/world/sim-world.js';
import { viewOf, written } from '../support/protocol-frames.js';
import { StorageWorld } from '../support/storage-world.js';
import { TEST_KEYS } from '../support/test-keys.js';
import {
  writeFrame,
  writeGetManyRequest,
  writeKeyRequest,
  writeSetManyRequest,
  writeSetRequest,
} from '../support/wire.js';
import type { FuzzTarget } from './fuzz.js';
import { recordedCalls } from './recorded-calls.js';
import { checkUnharmed } from './unharmed.js';

/** After every n-th input, checks that the node still serves another client. */
const CHECK_EVERY = 16;
const RETRIES = 20;
/** Nodes trust a peer's Lamport counter by design, so fuzzed peer frames carry this fixed one. */
const PEER_COUNTER = 1000;

/** A simulated node that is sent arbitrary bytes over authenticated connections. */
class Victim {
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #session: SimSession;
  readonly #role: Role;
  #connection: BareClient | undefined;
  #inputs = 0;

  constructor(role: Role) {
    this.#role = role;
    this.#world = new SimWorld(7);
    // A node forwards a client's request if it is no replica of the key.
    const nodes = role === Role.client ? 5 : 1;
    this.#cluster = new SimCluster(this.#world, { nodes, partitions: 16, segmentBytes: 8 * 1024 * 1024 });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#session = new SimSession(this.#cluster);
  }

  send(bytes: Uint8Array): void {
    const connection = this.#open();
    connection.sendRaw(bytes);
    this.#world.run(this.#world.nowMs + 20);
    checkUnharmed(this.#cluster);
    if (++this.#inputs % CHECK_EVERY !== 0) return;
    const [name = ''] = this.#cluster.names;
    const value = `${this.#inputs}`;
    let stored = this.#session.set(name, 'alive', value);
    // A client may advance the Lamport clock by 2^32. Writes are briefly refused while its lease is extended.
    for (let tries = 0; stored.error?.retryable === true && tries < RETRIES; tries++) {
      this.#world.run(this.#world.nowMs + 20);
      stored = this.#session.set(name, 'alive', value);
    }
    if (stored.error !== undefined) throw stored.error;
    if (this.#session.get(name, 'alive', LEVEL.quorum).value !== value) throw new Error('another client is not served');
  }

  #open(): BareClient {
    const known = this.#connection;
    if (known !== undefined && !known.closed) return known;
    const [host = ''] = this.#cluster.names;
    const key = this.#role === Role.node ? TEST_KEYS.node : TEST_KEYS.client;
    const opened = new BareClient(
      this.#world.createPorts(`stranger ${this.#inputs}`),
      { host, port: SIM_PORT },
      key,
      this.#role,
    );
    this.#world.runUntil(() => opened.ready || opened.closed, this.#world.nowMs + 5_000);
    if (!opened.ready) throw new Error('the node takes no connections any more');
    this.#connection = opened;
    return opened;
  }
}

function nodeTarget(name: string, role: Role, corpus: FuzzTarget['corpus']): FuzzTarget {
  let victim: Victim | undefined;
  return {
    name,
    corpus,
    run: (input, random) => {
      victim ??= new Victim(role);
      const bytes = input.length < FRAME_HEADER_BYTES ? new Uint8Array(FRAME_HEADER_BYTES) : input;
      const view = viewOf(bytes);
      // Most inputs get a valid length and version, or they would all fail the first check.
      if (random.chance(0.9)) {
        view.setUint32(0, bytes.length - 4, true);
        view.setUint8(4, PROTOCOL_VERSION);
      }
      if (role === Role.node) {
        view.setUint32(16, PEER_COUNTER, true);
        view.setUint32(20, 0, true);
      }
      victim.send(bytes);
    },
  };
}

/** No request of an authenticated client may crash the node or disturb other clients. */
export const clientTarget: FuzzTarget = nodeTarget('client', Role.client, async () => [
  ...(await recordedCalls()),
  written((out) => writeKeyRequest(out, Opcode.get, 1, 100, 7, 1, 2, 'user:1')),
  written((out) => writeKeyRequest(out, Opcode.delete, 1, 100, 7, 1, 1, 'user:1')),
  written((out) => writeKeyRequest(out, Opcode.contains, 1, 100, 7, 1, 3, 'user:1')),
  written((out) => writeKeyRequest(out, Opcode.quorumGet, 1, 100, 7, 1, 0, 'user:1')),
  written((out) => writeSetRequest(out, 2, 100, 7, 1, 2, 'user:1', 'Ada')),
  written((out) => writeSetRequest(out, 2, 100, 7, 1, 2, 'user:2', 'Ada', 0, 50)),
  written((out) => writeGetManyRequest(out, 3, 100, 7, 1, 2, ['user:1', 'b', 'c'])),
  written((out) =>
    writeSetManyRequest(out, 4, 100, 7, 1, 2, [
      ['user:1', 'Ada'],
      ['b', 'c'],
    ]),
  ),
  written((out) => writeSetManyRequest(out, 4, 100, 7, 1, 2, [['user:1', 'Ada']], 0, 100)),
  ...scans(0),
  written((out) => writeFrame(out, Opcode.range, 0, 5, 100, 7, 1, encodeRangeRequest(RANGE))),
  ...[0, 28].map((length) => {
    const token = Uint8Array.from({ length }, (_, at) => [1, 0, 2][at] ?? 0);
    const request = { namespace: Namespace.key, prefix: USER, token, isFromNow: false, waitMs: 10, due: [USER] };
    return written((out) => writeFrame(out, Opcode.watch, 0, 5, 100, 7, 1, encodeWatchRequest(request)));
  }),
  written((out) => writeFrame(out, Opcode.topology, 0, 6, 100, 7, 1)),
  written((out) => writeFrame(out, Opcode.ping, 0, 6, 100, 7, 1)),
  written((out) => writeFrame(out, Opcode.status, 0, 6, 100, 7, 1)),
]);

/** No request of an authenticated peer may crash the node: bytes damaged in transit must be rejected. */
export const peerTarget: FuzzTarget = nodeTarget('peer', Role.node, () => [
  streamRun(),
  ...[
    [Opcode.readVersion, version(0)],
    [Opcode.repair, version(2)],
    [Opcode.repair, version(3)],
    [Opcode.heartbeat, new Uint8Array(16)],
    [Opcode.streamOpen, new Uint8Array(16)],
    [Opcode.streamAck, new Uint8Array(16)],
    [Opcode.pledge, new Uint8Array(40)],
    [Opcode.announceEpoch, new Uint8Array(60)],
    [Opcode.auditRoots, encodeAuditRoots([{ partition: 1, floor: WATERMARK, first: 1, second: 2 }])],
    [Opcode.auditTable, encodeAuditTableRequest(1, WATERMARK)],
    [Opcode.auditList, encodeAuditListRequest(1, WATERMARK, 2)],
    [Opcode.auditFetch, encodeAuditFetch(1, [{ hash: 1, counter: 2, node: 3, kind: 2 }])],
    [Opcode.auditRoots, encodeAuditDiffering([1, 2])],
    [Opcode.logNames, encodeLogNamesRequest({ namespace: Namespace.key, afterLsn: 1, prefixes: [USER], waits: false })],
    [Opcode.rangeNames, encodeListingRequest({ ...RANGE, stem: 'u', prefixLength: 1 }, 2, true)],
    [Opcode.rangeHints, encodeHints(0, [{ name: USER, counter: 2, node: 1 }])],
    [Opcode.rangeScopes, encodeScopeUses([{ database: 0, scope: 'user:', idleMs: 5 }])],
  ].map(([opcode, body]) =>
    written((out) => writeFrame(out, opcode as number, 0, 7, 100, PEER_COUNTER, 1, body as Uint8Array)),
  ),
  ...scans(Flag.forwarded),
  written((out) => writeSetRequest(out, 2, 100, 7, 1, 2, 'user:1', 'Ada', 8)),
]);

const PLACE = { partition: 0, position: 0, after: new Uint8Array(0) };
const USER = new Uint8Array([117]);
const BOUNDS = { prefix: 'u', from: 'u', to: ABOVE_ALL_NAMES, position: 'us', delimiter: ':' };
const RANGE = { ...BOUNDS, database: 0, isReverse: false, wantsValues: true, limit: 2 };
const WATERMARK = { counter: 0, node: 0, cutoffMs: 0 };

function scans(flags: number): Uint8Array[] {
  const body = encodeScanRequest(PLACE, USER);
  return [Opcode.scan, Opcode.counterScan].map((opcode) =>
    written((out) => writeFrame(out, opcode, flags, 5, 100, 7, 1, body)),
  );
}

/** The body of a readVersion or repair request: a key of three bytes and, unless `kind` is 0, three more. */
function version(kind: number): Uint8Array {
  const body = new Uint8Array(16 + 6);
  const view = viewOf(body);
  view.setUint8(0, kind);
  view.setUint16(2, 3, true);
  view.setUint32(4, PEER_COUNTER, true);
  view.setUint16(12, 1, true);
  body.set([97, 98, 99], 16);
  return kind === 0 ? body.subarray(0, 19) : body;
}

/** A streamRun frame with two records from another node's log. */
function streamRun(): Uint8Array {
  const other = new StorageWorld(5);
  other.set('user:1', 'Ada', 900, 2);
  const { offset, segment } = other.store.appended;
  other.delete('user:2', 901, 2);
  const end = other.store.appended.offset + other.store.appended.bytes;
  const body = new Uint8Array(STREAM_RUN_HEADER_BYTES + end - offset);
  writeStreamRunHeader(viewOf(body), 0, {
    streamId: 1,
    segmentGeneration: segment.generation,
    segmentOffset: offset,
    options: 0,
    lastLsn: 2,
  });
  body.set(segment.bytes.subarray(offset, end), STREAM_RUN_HEADER_BYTES);
  return written((out) => writeFrame(out, Opcode.streamRun, 0, 7, 100, PEER_COUNTER, 1, body));
}
