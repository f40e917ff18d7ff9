import { NO_APPLICATIONS, readApplications, writeApplications } from './applications.js';
import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { viewOf } from './bytes.js';
import { packSettings, unpackSettings } from './database-settings.js';
import {
  ADDRESS_BYTES_MAX,
  NAME_BYTES_MAX,
  NODES_MAX,
  PARTITIONS_MAX,
  REPLICAS_MAX,
  SETTING_BYTES_MAX,
  SETTINGS_MAX,
} from './limits.js';
import { readPromotion, writePromotion } from './promotion.js';
import type { NodeStanding, WireChange, WireFormerOwner, WireNode, WirePending, WireTopology } from './topology.js';
import { UUID_BYTES } from './uuid.js';

const MEMBERSHIP_STATES: readonly NodeStanding[] = ['member', 'joining', 'departing'];
const RECONFIGURATION_STEP_KINDS: readonly WireChange['kind'][] = [
  'join',
  'leave',
  'remove',
  'weigh',
  'move',
  'replicate',
];

/**
 * Encodes a topology (PROTOCOL.md, "Topology"). Throws RangeError for one that `decodeTopology` would refuse:
 * encoding is checked as strictly as decoding.
 */
export function encodeTopology(topology: WireTopology): Uint8Array {
  const { epoch, clusterId, hashSeed, partitions, replicas, pending, nodes } = topology;
  const state = pending === undefined ? 0 : pending.isPaused ? 2 : 1;
  const body = new BodyWriter().u32(epoch).fixed(UUID_BYTES, clusterId).u32(hashSeed).u32(partitions);
  body.u8(replicas).u8(state).u16(nodes.length);
  for (const node of nodes) {
    body.u16(node.number).uuid(node.uuid).weight(node.weight).u8(MEMBERSHIP_STATES.indexOf(node.standing)).zeros(1);
    body.string(node.address).string(node.http).string(node.zone).string(node.host);
  }
  for (const owner of topology.owners) body.u16(owner);
  writeReconfigurationAndSettings(body, topology);
  const { applications, promotion } = topology;
  if ((applications ?? promotion) !== undefined) writeApplications(body, applications ?? NO_APPLICATIONS);
  if (promotion !== undefined) writePromotion(body, promotion);
  const bytes = body.finish();
  checkRoundTrip(topology, bytes);
  return bytes;
}

/** Writes the second half of a topology: pending reconfiguration, settings, removed nodes and former replicas. */
function writeReconfigurationAndSettings(body: BodyWriter, topology: WireTopology): void {
  const { pending, replicationFactor, highestNumber, removed, former } = topology;
  const settings = packSettings(topology.settings);
  const { replicas, changes, begun, owners } = pending ?? { replicas: 0, changes: [], begun: 0, owners: [] };
  body.u8(replicationFactor).u8(replicas).u16(changes.length).u16(settings.length).u16(removed.length);
  body.u16(highestNumber).zeros(2).u32(former.length).u32(begun);
  for (const change of changes) {
    body.u8(RECONFIGURATION_STEP_KINDS.indexOf(change.kind) + 1);
    if (change.kind === 'replicate') body.u8(change.replicationFactor).u16(0);
    else body.u8(0).u16(change.node);
    if (change.kind === 'weigh') body.weight(change.weight);
    if (change.kind === 'move') body.string(change.zone).string(change.host);
  }
  for (const { name, value } of settings) body.string(name).string(value);
  for (const { number, uuid } of removed) body.u16(number).uuid(uuid);
  for (const { partition, node } of former) body.u32(partition).u16(node);
  for (const owner of owners) body.u16(owner);
}

/** Decodes an encoded topology again, and throws RangeError if it is invalid or a number overflowed its field. */
function checkRoundTrip(topology: WireTopology, bytes: Uint8Array): void {
  try {
    const back = decodeTopology(bytes, viewOf(bytes), 0, bytes.length);
    if (back.epoch !== topology.epoch || back.hashSeed !== topology.hashSeed) {
      throw new RangeError('epoch or hash seed is no unsigned 32-bit integer');
    }
    for (const [index, node] of back.nodes.entries()) {
      const given = topology.nodes[index];
      if (node.number !== given.number || Math.abs(node.weight - given.weight) > 0.0051) {
        throw new RangeError(`number ${given.number} or weight ${given.weight} of node ${given.uuid} is out of range`);
      }
    }
  } catch (cause) {
    throw new RangeError(`a topology that cannot be encoded: ${cause instanceof Error ? cause.message : ''}`, {
      cause,
    });
  }
}

/**
 * Reads the topology in `bytes[start, end)`; the result does not refer to `bytes`. Throws ProtocolError for an
 * inconsistent topology, such as one with an unknown or duplicate replica, so that no request is routed by it.
 */
export function decodeTopology(bytes: Uint8Array, view: DataView, start: number, end: number): WireTopology {
  const reader = new BodyReader('topology', bytes, view, start, end);
  const epoch = reader.u32('epoch');
  if (epoch === 0) reader.fail('epoch 0');
  const clusterId = reader.bytes(UUID_BYTES, 'cluster id');
  const hashSeed = reader.u32('hash seed');
  const partitions = reader.u32('number of partitions');
  if (partitions === 0 || partitions > PARTITIONS_MAX || (partitions & (partitions - 1)) !== 0) {
    reader.fail(`${partitions} partitions, a power of two up to ${PARTITIONS_MAX} is accepted`);
  }
  const replicas = reader.u8('number of replicas');
  const state = reader.u8('state');
  if (state > 2) reader.fail(`state ${state}`);
  const nodeCount = reader.u16('number of nodes');
  if (nodeCount > NODES_MAX) reader.fail(`${nodeCount} nodes, at most ${NODES_MAX} are accepted`);
  if (replicas === 0 || replicas > REPLICAS_MAX || replicas > nodeCount) {
    reader.fail(`${replicas} replicas on ${nodeCount} nodes, 1 to ${REPLICAS_MAX} are accepted`);
  }
  const nodes = readNodes(reader, nodeCount);
  const owners = readReplicas(reader, view, nodes, ['member'], partitions, replicas);
  const rest = readReconfigurationAndSettings(reader, view, state, nodes, partitions);
  const applications = reader.at < end && { applications: readApplications(reader) };
  const promotion = reader.at < end && { promotion: readPromotion(reader) };
  reader.finish();
  return { epoch, clusterId, hashSeed, partitions, replicas, nodes, owners, ...rest, ...applications, ...promotion };
}

function readNodes(reader: BodyReader, count: number): WireNode[] {
  const nodes: WireNode[] = [];
  const uuids = new Set<string>();
  const numbers = new Set<number>();
  for (let index = 0; index < count; index++) {
    const number = reader.u16('node number');
    const uuid = reader.uuid('node uuid');
    if (number === 0 || numbers.has(number) || uuids.has(uuid))
      reader.fail(`node ${number}, ${uuid}: zero or named twice`);
    numbers.add(number);
    uuids.add(uuid);
    nodes.push({
      number,
      uuid,
      weight: reader.weight(),
      standing: readMembershipState(reader),
      address: reader.string(ADDRESS_BYTES_MAX, 'address'),
      http: reader.string(ADDRESS_BYTES_MAX, 'http address'),
      zone: reader.string(NAME_BYTES_MAX, 'zone'),
      host: reader.string(NAME_BYTES_MAX, 'host'),
    });
  }
  return nodes;
}

function readMembershipState(reader: BodyReader): NodeStanding {
  const standing = MEMBERSHIP_STATES[reader.u8('standing')];
  if (standing === undefined) return reader.fail('a standing that is not known');
  reader.zeros(1);
  return standing;
}

function readReplicas(
  reader: BodyReader,
  view: DataView,
  nodes: readonly WireNode[],
  standings: readonly NodeStanding[],
  partitions: number,
  replicas: number,
): Uint16Array {
  const at = reader.skip(partitions * replicas * 2, 'owners');
  const known = new Uint8Array(65_536);
  for (const node of nodes) if (standings.includes(node.standing)) known[node.number] = 1;
  const owners = new Uint16Array(partitions * replicas);
  for (let index = 0; index < owners.length; index++) {
    const owner = view.getUint16(at + index * 2, true);
    if (known[owner] !== 1) reader.fail(`owner ${owner} is unknown or may not own partitions`);
    const listStart = index - (index % replicas);
    for (let earlier = listStart; earlier < index; earlier++) {
      if (owners[earlier] === owner) reader.fail(`node ${owner} owns partition ${Math.floor(index / replicas)} twice`);
    }
    owners[index] = owner;
  }
  return owners;
}

/**
 * Reads the second half of a topology: pending reconfiguration, settings, removed nodes and former replicas. `state` is
 * 0 without a reconfiguration, 1 while one is in progress, and 2 while it is paused.
 */
function readReconfigurationAndSettings(
  reader: BodyReader,
  view: DataView,
  state: number,
  nodes: readonly WireNode[],
  partitions: number,
): Pick<WireTopology, 'pending' | 'replicationFactor' | 'highestNumber' | 'settings' | 'removed' | 'former'> {
  const known = new Map(nodes.map((node) => [node.number, node]));
  const replicationFactor = reader.u8('replication factor');
  const replicas = reader.u8('next number of replicas');
  const changeCount = reader.u16('number of changes');
  const settingCount = reader.u16('number of settings');
  const removedCount = reader.u16('number of removed nodes');
  const highestNumber = reader.u16('highest node number');
  reader.zeros(2);
  const formerCount = reader.u32('number of former replicas');
  const begun = reader.u32('epoch in which the change began');
  if (replicationFactor === 0 || replicationFactor > REPLICAS_MAX) {
    reader.fail(`replication factor ${replicationFactor}`);
  }
  if (nodes.some((node) => node.number > highestNumber)) reader.fail('a node number above the highest given');
  if (settingCount > SETTINGS_MAX) reader.fail(`${settingCount} settings`);
  const isPending = state !== 0;
  if (isPending ? replicas === 0 || replicas > REPLICAS_MAX || begun === 0 : replicas + changeCount + begun !== 0) {
    reader.fail(`a change of ${changeCount} entries to ${replicas} replicas in state ${state}`);
  }
  if (changeCount > NODES_MAX) reader.fail(`${changeCount} changes at once`);
  const changes = Array.from({ length: changeCount }, () => readReconfigurationStep(reader, known));
  if (!isPending && nodes.some((node) => node.standing === 'joining'))
    reader.fail('a joining node in a committed epoch');
  const settings = Array.from({ length: settingCount }, () => ({
    name: reader.string(SETTING_BYTES_MAX, 'setting'),
    value: reader.string(SETTING_BYTES_MAX, 'value of a setting'),
  }));
  const removed = Array.from({ length: removedCount }, () => ({
    number: reader.u16('removed node'),
    uuid: reader.uuid('removed uuid'),
  }));
  for (const { number, uuid } of removed) {
    if (known.has(number) || nodes.some((node) => node.uuid === uuid))
      reader.fail(`node ${number} is both removed and a member`);
  }
  if (formerCount > partitions * REPLICAS_MAX * 2) reader.fail(`${formerCount} former replicas`);
  const former: WireFormerOwner[] = [];
  for (let index = 0; index < formerCount; index++) {
    const entry = { partition: reader.u32('partition'), node: reader.u16('former replica') };
    if (entry.partition >= partitions || !known.has(entry.node))
      reader.fail('a former replica with an unknown node or partition');
    former.push(entry);
  }
  let pending: WirePending | undefined;
  if (isPending) {
    const owners = readReplicas(reader, view, nodes, ['member', 'joining'], partitions, replicas);
    pending = { begun, isPaused: state === 2, changes, replicas, owners };
  }
  return { pending, replicationFactor, highestNumber, settings: unpackSettings(settings), removed, former };
}

function readReconfigurationStep(reader: BodyReader, known: ReadonlyMap<number, WireNode>): WireChange {
  const kind = RECONFIGURATION_STEP_KINDS[reader.u8('kind of change') - 1];
  const replicationFactor = reader.u8('replication factor');
  const node = reader.u16('node');
  if (kind === undefined) return reader.fail('a change of an unknown kind');
  if (kind === 'replicate') {
    if (node !== 0 || replicationFactor === 0 || replicationFactor > REPLICAS_MAX)
      reader.fail('a bad replication factor');
    return { kind, replicationFactor };
  }
  const standing = known.get(node)?.standing;
  if (replicationFactor !== 0 || standing === undefined || (kind === 'join') !== (standing === 'joining')) {
    reader.fail(`an invalid change of node ${node}`);
  }
  if (kind === 'weigh') return { kind, node, weight: reader.weight() };
  if (kind !== 'move') return { kind, node };
  const zone = reader.string(NAME_BYTES_MAX, 'zone');
  return { kind, node, zone, host: reader.string(NAME_BYTES_MAX, 'host') };
}
