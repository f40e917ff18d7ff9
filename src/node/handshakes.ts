import type {
  ClientHandshakeOptions,
  ClientHandshakeResult,
  ServerHandshakeOptions,
  ServerHandshakeResult,
} from '@memdb/protocol';
import { FEATURES_KNOWN, Feature, parseUuid, Role, roleName } from '@memdb/protocol';
import { commonFormatOf } from '@memdb/protocol/internal';
import { formatRefusal } from '../cluster/epochs/formats.js';
import { formatAddress } from '../ports/address.js';
import type { Identity } from './identity.js';
import { highestAllowedFormatVersion, type NodeKeys, type NodeOptions } from './options.js';
import type { NodeState } from './status.js';

/** Handshake options for dialing a peer. Throws if there is no key of role `node`. */
export function outgoingHandshakeOptions(
  node: NodeState,
  identity: Identity,
  options: NodeOptions,
): ClientHandshakeOptions {
  const key = options.keys.preferred('node');
  if (key === undefined) {
    throw new Error('auth.keys_file holds no key of role "node"; make one: memdb keygen --role node');
  }
  return {
    role: Role.node,
    keyId: key.id,
    secret: key.secret,
    advertisedAddress: formatAddress(node.address),
    ...commonHandshakeOptions(node, identity, options),
  };
}

/** Handshake options for accepting a connection from a node or client. */
export function incomingHandshakeOptions(
  node: NodeState,
  identity: Identity,
  options: NodeOptions,
): ServerHandshakeOptions {
  const { keys } = options;
  return {
    keys: (role, keyId) => lookUpAuthSecret(keys, role, keyId),
    isOfOtherRole: (role, keyId) => secretInRole(keys, role, keyId) === undefined,
    nodeNumber: node.number,
    clientFeatures: Feature.collections,
    refuses: (peer) => reasonToRefusePeer(node, peer),
    ...commonHandshakeOptions(node, identity, options),
  };
}

/**
 * Why this node refuses connections with an authenticated peer, in either direction: a later incarnation of the peer is
 * known, or the peer is a member that does not support the cluster's format version. Undefined if it is accepted.
 *
 * A non-member that lacks the format is refused only when it asks to join. If it could not see the cluster, it might
 * bootstrap another one.
 */
export function reasonToRefusePeer(
  { membership, topology }: NodeState,
  peer: ClientHandshakeResult | ServerHandshakeResult,
): string | undefined {
  const { identity: uuid } = peer;
  const stale = membership?.refusalOf({ ...peer, uuid });
  if (stale !== undefined || topology === undefined) return stale;
  const refusal = formatRefusal(topology, commonFormatOf(peer), `node ${uuid}`);
  return refusal !== undefined && topology.nodes.some((node) => node.uuid === uuid) ? refusal : undefined;
}

/**
 * Looks up the secret of an authentication key; for role `client` it also tries the administrators' keys. CLI commands
 * do not know their key's role and dial as a client first. That is refused, but a valid key should raise no alarm.
 */
function lookUpAuthSecret(keys: NodeKeys, role: Role, keyId: string): Uint8Array | undefined {
  return secretInRole(keys, role, keyId) ?? (role === Role.client ? keys.secret('admin', keyId) : undefined);
}

/** A viewer connects as a client that has no rights. */
function secretInRole(keys: NodeKeys, role: Role, keyId: string): Uint8Array | undefined {
  return keys.secret(roleName(role), keyId) ?? (role === Role.client ? keys.secret('viewer', keyId) : undefined);
}

function commonHandshakeOptions(node: NodeState, { uuid, generation, bootNonce }: Identity, options: NodeOptions) {
  return {
    clusterId: node.topology?.clusterId ?? new Uint8Array(16),
    features: (FEATURES_KNOWN | Feature.inspects) & ~(options.disk === undefined ? 0 : Feature.diskless),
    format: highestAllowedFormatVersion(options.config),
    random: (bytes: Uint8Array) => options.random.fill(bytes),
    keyAgreement: options.keyAgreement,
    identity: parseUuid(uuid),
    generation,
    bootNonce,
    versions: options.protocolVersions,
  };
}
