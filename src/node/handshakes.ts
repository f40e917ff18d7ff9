import type {
  ClientHandshakeOptions,
  ClientHandshakeResult,
  ServerHandshakeOptions,
  ServerHandshakeResult,
} from '@memdb/protocol';
import { FEATURES_KNOWN, Feature, parseUuid, Role, roleName } from '@memdb/protocol';
import { featuresOfFormat, formatOfFeatures } from '@memdb/protocol/internal';
import { formatRefusal } from '../cluster/epochs/formats.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { isSameSecret } from '../model/same-secret.js';
import { formatAddress } from '../ports/address.js';
import type { Identity } from './identity.js';
import { type NodeKeys, type NodeOptions, offeredFormat } from './options.js';
import type { NodeState } from './status.js';

/** Handshake options for dialing a peer. Throws if there is no key of role `node`. */
export function dialingHandshake(node: NodeState, identity: Identity, options: NodeOptions): ClientHandshakeOptions {
  const key = options.keys.preferred('node');
  if (key === undefined) {
    throw new Error('auth.keys_file holds no key of role "node"; make one: memdb keygen --role node');
  }
  return {
    role: Role.node,
    keyId: key.id,
    secret: key.secret,
    advertisedAddress: formatAddress(node.address),
    ...common(node, identity, options),
  };
}

/** Long enough for a link to be up again before the next one goes down. */
const REDIAL_PAUSE_MS = 200;
/** Limit on the sum of all redial pauses. Below the time for which peers keep a connection whose key was removed. */
const REDIALS_MS = 2000;

/** Redials the links whose key was removed, one at a time, so that the node keeps its quorum. */
export function redialWithCurrentKey(links: ReadonlySet<PeerLink>, options: NodeOptions): void {
  const link = [...links].find(({ state, dialledWith }) => {
    if (dialledWith === undefined || (state.kind !== 'up' && state.kind !== 'handshaking')) return false;
    return !isSameSecret(options.keys.secret('node', dialledWith.keyId), dialledWith.secret);
  });
  if (link === undefined) return;
  link.reset('its key was removed');
  options.timers.start(Math.min(REDIAL_PAUSE_MS, REDIALS_MS / links.size), () => redialWithCurrentKey(links, options));
}

/** Handshake options for accepting a connection from a node or client. */
export function acceptingHandshake(node: NodeState, identity: Identity, options: NodeOptions): ServerHandshakeOptions {
  const { keys } = options;
  return {
    keys: (role, keyId) => secretOf(keys, role, keyId),
    isOfOtherRole: (role, keyId) => keys.secret(roleName(role), keyId) === undefined,
    nodeNumber: node.number,
    refuses: (peer) => peerRefusal(node, peer),
    ...common(node, identity, options),
  };
}

/**
 * Why this node refuses connections with an authenticated peer, in either direction: a later run of the peer is known,
 * or the peer is a member and lacks the cluster's format. Undefined if the peer is accepted.
 *
 * A non-member that lacks the format is refused only when it asks to join. If it could not see the cluster, it might
 * bootstrap another one.
 */
export function peerRefusal(
  { membership, topology }: NodeState,
  peer: ClientHandshakeResult | ServerHandshakeResult,
): string | undefined {
  const { identity: uuid, features } = peer;
  const stale = membership?.refusalOf({ ...peer, uuid });
  if (stale !== undefined || topology === undefined) return stale;
  const refusal = formatRefusal(topology, formatOfFeatures(features), `node ${uuid}`);
  return refusal !== undefined && topology.nodes.some((node) => node.uuid === uuid) ? refusal : undefined;
}

/**
 * A URL does not say which role its key has, so commands first dial as a client, and an administrator's key is refused
 * in that role. The node still verifies the key, so that it does not raise an alarm about a caller with a valid one.
 */
function secretOf(keys: NodeKeys, role: Role, keyId: string): Uint8Array | undefined {
  return keys.secret(roleName(role), keyId) ?? (role === Role.client ? keys.secret('admin', keyId) : undefined);
}

function common(node: NodeState, { uuid, generation, bootNonce }: Identity, options: NodeOptions) {
  const features = (options.features ?? FEATURES_KNOWN) & ~(options.disk === undefined ? 0 : Feature.diskless);
  return {
    clusterId: node.topology?.clusterId ?? new Uint8Array(16),
    features: features | featuresOfFormat(offeredFormat(options.config)),
    random: (bytes: Uint8Array) => options.random.fill(bytes),
    keyAgreement: options.keyAgreement,
    identity: parseUuid(uuid),
    generation,
    bootNonce,
    versions: options.protocolVersions,
  };
}
