import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { hex } from './bytes.js';
import { BOOT_NONCE_BYTES } from './handshake-messages.js';
import { ADDRESS_BYTES_MAX, GOSSIP_MEMBERS_MAX, NAME_BYTES_MAX } from './limits.js';
import { formatUuid, UUID_BYTES } from './uuid.js';

/** Member states, indexed by their number on the wire. */
const MEMBER_STATES = ['alive', 'suspect', 'dead', 'left'] as const;

/** The gossip record of one node process: its identity, liveness and addresses (PROTOCOL.md, "Gossip"). */
export interface WireMember {
  readonly uuid: string;
  readonly generation: number;
  /** Random id that the node's process chose when it started, as 16 hexadecimal digits. */
  readonly bootNonce: string;
  readonly claim: {
    readonly incarnation: number;
    readonly state: (typeof MEMBER_STATES)[number];
    /** UUID of the node that reported this state; empty if the member reported it itself. */
    readonly by: string;
    /** When the member entered this liveness state, in Unix milliseconds. */
    readonly sinceMs: number;
  };
  readonly profile: {
    readonly version: number;
    readonly address: string;
    readonly http: string;
    readonly zone: string;
    readonly host: string;
    /** The node's share of the data relative to other nodes: 0 to 655.35, in steps of 0.01. */
    readonly weight: number;
    readonly release: string;
    readonly epoch: number;
    readonly load: number;
    /** The member's estimate of its own health, from 0 (healthy) to 8. */
    readonly health: number;
    /** LSN up to which the member's log is on disk. */
    readonly logEnd: number;
  };
}

/** Size of the fixed-length fields of an encoded member, which precede its strings. */
const MEMBER_FIXED_BYTES = 80;
const HEALTH_MAX = 8;

/** Encoded size of one member. */
export function memberBytes(member: WireMember): number {
  return stringFieldsOf(member).reduce((sum, text) => sum + 2 + Buffer.byteLength(text), MEMBER_FIXED_BYTES);
}

/** The body of `gossipPing`, `gossipExchange`, their replies and the reply to `introduce`: u16 count, members. */
export function encodeMembers(members: readonly WireMember[]): Uint8Array {
  return appendMembersAndFinish(new BodyWriter(), members);
}

/** Decodes a list of gossip member records. Throws ProtocolError if it is malformed. */
export function decodeMembers(bytes: Uint8Array, view: DataView, start: number, end: number): WireMember[] {
  return readMembers(new BodyReader('members', bytes, view, start, end));
}

/** Encodes a `gossipRelay` request, which asks a peer to ping the node with UUID `target` on the sender's behalf. */
export function encodeRelay(target: string, members: readonly WireMember[]): Uint8Array {
  return appendMembersAndFinish(new BodyWriter().uuid(target), members);
}

/** Decodes a `gossipRelay` request, which asks this node to ping `target` on the sender's behalf. */
export function decodeRelay(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): { readonly target: string; readonly members: WireMember[] } {
  const reader = new BodyReader('relay', bytes, view, start, end);
  return { target: reader.uuid('target'), members: readMembers(reader) };
}

/** Encodes the reply to `gossipRelay` (an indirect ping): whether the target answered, then member records. */
export function encodeRelayed(reached: boolean, members: readonly WireMember[]): Uint8Array {
  return appendMembersAndFinish(new BodyWriter().flag(reached).zeros(1), members);
}

/** Decodes the reply to `gossipRelay` (an indirect ping): whether the target answered, then member records. */
export function decodeRelayed(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): { readonly reached: boolean; readonly members: WireMember[] } {
  const reader = new BodyReader('relayed', bytes, view, start, end);
  const reached = reader.flag('reached');
  reader.zeros(1);
  return { reached, members: readMembers(reader) };
}

/** Encodes an `introduce` request: the sender's own gossip record, and whether it wants the member list in reply. */
export function encodeIntroduction(self: WireMember, wantsMembers: boolean): Uint8Array {
  return appendMembersAndFinish(new BodyWriter().flag(wantsMembers).zeros(1), [self]);
}

export function decodeIntroduction(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): { readonly self: WireMember; readonly wantsMembers: boolean } {
  const reader = new BodyReader('introduction', bytes, view, start, end);
  const wantsMembers = reader.flag('whether members are wanted');
  reader.zeros(1);
  const members = readMembers(reader);
  if (members.length !== 1) reader.fail(`${members.length} members introduce themselves at once`);
  return { self: members[0], wantsMembers };
}

function appendMembersAndFinish(body: BodyWriter, members: readonly WireMember[]): Uint8Array {
  body.u16(members.length);
  for (const member of members) writeMember(body, member);
  return body.finish();
}

function writeMember(body: BodyWriter, member: WireMember): void {
  const { claim, profile } = member;
  body.uuid(member.uuid).u32(member.generation).fixed(BOOT_NONCE_BYTES, Buffer.from(member.bootNonce, 'hex'));
  body.u32(claim.incarnation).u8(MEMBER_STATES.indexOf(claim.state)).u8(profile.health).weight(profile.weight);
  if (claim.by === '') body.zeros(UUID_BYTES);
  else body.uuid(claim.by);
  body.u64(claim.sinceMs).u32(profile.version).u32(profile.epoch).u32(profile.load).u64(profile.logEnd);
  for (const text of stringFieldsOf(member)) body.string(text);
}

function stringFieldsOf({ profile }: WireMember): string[] {
  return [profile.address, profile.http, profile.zone, profile.host, profile.release];
}

function readMembers(reader: BodyReader): WireMember[] {
  const count = reader.u16('number of members');
  if (count > GOSSIP_MEMBERS_MAX) reader.fail(`${count} members, at most ${GOSSIP_MEMBERS_MAX} are accepted`);
  const members: WireMember[] = [];
  for (let index = 0; index < count; index++) members.push(readMember(reader));
  reader.finish();
  return members;
}

function readMember(reader: BodyReader): WireMember {
  const uuid = reader.uuid('uuid');
  const generation = reader.u32('generation');
  const bootNonce = hex(reader.bytes(BOOT_NONCE_BYTES, 'boot nonce'));
  const incarnation = reader.u32('incarnation');
  const code = reader.u8('state');
  const state = MEMBER_STATES[code] ?? reader.fail(`state ${code}`);
  const health = reader.u8('health');
  if (health > HEALTH_MAX) reader.fail(`health ${health}, at most ${HEALTH_MAX} is accepted`);
  const weight = reader.weight();
  const accuser = reader.bytes(UUID_BYTES, 'by');
  const sinceMs = reader.u64('since');
  return {
    uuid,
    generation,
    bootNonce,
    claim: { incarnation, state, by: accuser.some((byte) => byte !== 0) ? formatUuid(accuser) : '', sinceMs },
    profile: {
      version: reader.u32('version'),
      epoch: reader.u32('epoch'),
      load: reader.u32('load'),
      logEnd: reader.u64('log end'),
      health,
      weight,
      address: reader.string(ADDRESS_BYTES_MAX, 'address'),
      http: reader.string(ADDRESS_BYTES_MAX, 'http address'),
      zone: reader.string(NAME_BYTES_MAX, 'zone'),
      host: reader.string(NAME_BYTES_MAX, 'host'),
      release: reader.string(NAME_BYTES_MAX, 'release'),
    },
  };
}
