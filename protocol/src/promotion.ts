import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { ADDRESS_BYTES_MAX } from './limits.js';
import type { WireNode, WirePromotion, WireTopology } from './topology.js';

/** An operator's request to go on without some nodes. */
export interface PromotionRequest {
  /** The epoch that all other nodes are in. */
  readonly epoch: number;
  readonly lost: readonly number[];
  /** Whether a partition without a surviving replica may begin anew, empty. */
  readonly acceptsEmpty: boolean;
}

/** The field `lag` of a node's status. */
export interface LagReport {
  /** By zone: the age in seconds of the oldest write that it may lack, as far as this node knows. Empty with one zone. */
  readonly zones: readonly { readonly zone: string; readonly seconds: number }[];
  /** By member: the seconds since its last answer. One that has not answered since this node started is absent. */
  readonly heard: Readonly<Record<number, number>>;
  /** By member: the seconds since the time up to which this node has all of its writes. */
  readonly inStep?: Readonly<Record<number, number>>;
  /** The seconds since this node last had a majority and was caught up; null if it has not been since its start. */
  readonly behindSeconds: number | null;
  /** The atomic databases of which this node has an old state or none, since it lacks pages. */
  readonly databases: readonly number[];
  /** The number of such collections in the other databases. */
  readonly collections: number;
  /** The atomic databases whose outdated copy this node has dropped, and of which it has none yet. */
  readonly dropped?: readonly number[];
}

export function isFenced({ promotion }: Pick<WireTopology, 'promotion'>, uuid: string): boolean {
  return promotion?.fenced.some((node) => node.uuid === uuid) === true;
}

/** The nodes of a topology that no promotion has given up. */
export function survivorsOf(topology: Pick<WireTopology, 'nodes' | 'promotion'>): readonly WireNode[] {
  const { nodes, promotion } = topology;
  return promotion === undefined ? nodes : nodes.filter(({ uuid }) => !isFenced(topology, uuid));
}

/** The numbers of the nodes that are given up, and whose partitions are not rebuilt yet. */
export function fencedMembersOf(topology: Pick<WireTopology, 'nodes' | 'promotion'>): number[] {
  return topology.nodes.filter(({ uuid }) => isFenced(topology, uuid)).map(({ number }) => number);
}

export function writePromotion(body: BodyWriter, { epoch, counter, fenced }: WirePromotion): void {
  body.u32(epoch).u64(counter).u16(fenced.length);
  for (const { uuid, address } of fenced) body.uuid(uuid).string(address);
}

/** Throws ProtocolError. */
export function readPromotion(reader: BodyReader): WirePromotion {
  const [epoch, counter] = [reader.u32('epoch of the promotion'), reader.u64('counter of the promotion')];
  const fenced = Array.from({ length: reader.u16('number of fenced nodes') }, () => ({
    uuid: reader.uuid('fenced node'),
    address: reader.string(ADDRESS_BYTES_MAX, 'address'),
  }));
  return { epoch, counter, fenced };
}

export function encodePromotionRequest({ epoch, lost, acceptsEmpty }: PromotionRequest): Uint8Array {
  const body = new BodyWriter().u32(epoch).u8(Number(acceptsEmpty)).zeros(1).u16(lost.length);
  for (const node of lost) body.u16(node);
  return body.finish();
}

/** Throws ProtocolError. */
export function decodePromotionRequest(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): PromotionRequest {
  const reader = new BodyReader('promote', bytes, view, start, end);
  const [epoch, options] = [reader.u32('epoch'), reader.u8('options')];
  if (options > 1) reader.fail(`options ${options}`);
  reader.zeros(1);
  const lost = Array.from({ length: reader.u16('number of nodes') }, () => reader.u16('node'));
  reader.finish();
  return { epoch, lost, acceptsEmpty: options === 1 };
}
