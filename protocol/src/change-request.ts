import { readApplications, type WireApplication, writeApplications } from './applications.js';

import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { ADDRESS_BYTES_MAX, NAME_BYTES_MAX, REPLICAS_MAX, SETTING_BYTES_MAX } from './limits.js';
import { UUID_BYTES } from './uuid.js';

/** How a node describes itself when it asks to join. */
export interface WireNodeRecord {
  readonly uuid: string;
  readonly address: string;
  readonly http: string;
  readonly zone: string;
  readonly host: string;
  readonly weight: number;
}

/** A reconfiguration request, from an operator or from a node about itself (PROTOCOL.md, "Changes"). */
export type WireRequest =
  | { readonly kind: 'join'; readonly record: WireNodeRecord }
  | { readonly kind: 'leave' | 'remove'; readonly node: number }
  /** Replaces a dead node: its partitions go straight to the next node that joins. */
  | { readonly kind: 'replace'; readonly node: number }
  | { readonly kind: 'weigh'; readonly node: number; readonly weight: number }
  | { readonly kind: 'move'; readonly node: number; readonly zone: string; readonly host: string }
  | { readonly kind: 'replicate'; readonly replicationFactor: number }
  /** Moves the partitions into copysets. */
  | { readonly kind: 'rebalance' }
  /** Sets a cluster-wide setting. Without a value it is removed, and each node's own configuration applies again. */
  | { readonly kind: 'set'; readonly name: string; readonly value: string | undefined }
  /** Puts `next` in the place of the application `name`, if the applications are still at `revision`. */
  | {
      readonly kind: 'application';
      readonly revision: number;
      readonly name: string;
      readonly next: WireApplication | undefined;
    }
  | { readonly kind: 'pause' | 'resume' | 'abort' };

const REQUEST_KINDS: readonly WireRequest['kind'][] = [
  'join',
  'leave',
  'remove',
  'replace',
  'weigh',
  'move',
  'replicate',
  'set',
  'pause',
  'resume',
  'abort',
  'rebalance',
  'application',
];
const STRING_FIELDS_MAX = 4;

/**
 * Encodes a request to reconfigure the cluster (opcode `epochChange`). Layout: u8 kind, u8 replication factor, u16
 * node, u16 weight in hundredths, u16 number of strings, 16-byte UUID, then the strings, each as a u16 length and
 * UTF-8. Fields that a kind does not use are 0.
 */
export function encodeRequest(request: WireRequest): Uint8Array {
  const texts = stringFieldsOf(request);
  const body = new BodyWriter()
    .u8(REQUEST_KINDS.indexOf(request.kind) + 1)
    .u8(request.kind === 'replicate' ? request.replicationFactor : 0)
    .u16('node' in request ? request.node : 0)
    .weight(request.kind === 'join' ? request.record.weight : request.kind === 'weigh' ? request.weight : 0)
    .u16(texts.length);
  if (request.kind === 'join') body.uuid(request.record.uuid);
  else body.zeros(UUID_BYTES);
  for (const text of texts) body.string(text);
  if (request.kind === 'application')
    writeApplications(body, { revision: request.revision, all: request.next ? [request.next] : [] });
  return body.finish();
}

/** Decodes a request to reconfigure the cluster (opcode `epochChange`). Throws ProtocolError if it is malformed. */
export function decodeRequest(bytes: Uint8Array, view: DataView, start: number, end: number): WireRequest {
  const reader = new BodyReader('epochChange', bytes, view, start, end);
  const kind = REQUEST_KINDS[reader.u8('kind') - 1];
  const replicationFactor = reader.u8('replication factor');
  const node = reader.u16('node');
  const weight = reader.weight();
  const count = reader.u16('texts');
  const uuid = reader.uuid('uuid');
  if (kind === undefined || count > STRING_FIELDS_MAX) return reader.fail('a request of an unknown kind');
  const texts = Array.from({ length: count }, () => reader.string(ADDRESS_BYTES_MAX, 'text'));
  if (kind === 'application') {
    const { revision, all } = readApplications(reader);
    reader.finish();
    if (count !== 1 || all.length > 1 || all.some(({ name }) => name !== texts[0])) reader.fail('not one application');
    return { kind, revision, name: texts[0], next: all[0] };
  }
  reader.finish();
  const wanted = (expected: number): void => {
    if (count !== expected) reader.fail(`${kind} with ${count} texts`);
  };
  const [first = '', second = '', third = '', fourth = ''] = texts;
  switch (kind) {
    case 'join':
      wanted(4);
      return { kind, record: { uuid, address: first, http: second, zone: third, host: fourth, weight } };
    case 'leave':
    case 'remove':
    case 'replace':
      wanted(0);
      return { kind, node };
    case 'weigh':
      wanted(0);
      return { kind, node, weight };
    case 'move':
      wanted(2);
      if (Math.max(first.length, second.length) > NAME_BYTES_MAX) reader.fail('a name that is too long');
      return { kind, node, zone: first, host: second };
    case 'replicate':
      wanted(0);
      if (replicationFactor === 0 || replicationFactor > REPLICAS_MAX) reader.fail(`factor ${replicationFactor}`);
      return { kind, replicationFactor };
    case 'set':
      if (count !== 1) wanted(2);
      if (Math.max(first.length, second.length) > SETTING_BYTES_MAX) reader.fail('a setting that is too long');
      return { kind, name: first, value: count === 1 ? undefined : second };
    case 'pause':
    case 'resume':
    case 'abort':
    case 'rebalance':
      wanted(0);
      return { kind };
  }
}

function stringFieldsOf(request: WireRequest): readonly string[] {
  switch (request.kind) {
    case 'join': {
      const { address, http, zone, host } = request.record;
      return [address, http, zone, host];
    }
    case 'move':
      return [request.zone, request.host];
    case 'set':
      return request.value === undefined ? [request.name] : [request.name, request.value];
    case 'application':
      return [request.name];
    default:
      return [];
  }
}
