import { encodeSerialState, FRESH_SERIAL_STATE, Namespace, SerialContent, type SerialState } from '@memdb/protocol';
import { preferenceListOf } from '../../../../src/cluster/epochs/epoch-roles.js';
import { isStatePurgedBy } from '../../../../src/model/purge-rules.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { BrokenPromises } from './broken-promise.js';
import { hashedKey } from './hashed-key.js';
import { stampText } from './history.js';

interface ReplicaState {
  readonly node: string;
  readonly state: SerialState;
}

/** Whether all replicas of each key hold the same accepted ballot and content. */
export function serialIsConverged(cluster: SimCluster, keys: readonly string[]): boolean {
  return keys.every((key) => areSame(statesOf(cluster, key)));
}

/** All replicas of a serial key have accepted the same state, byte for byte. Their later promises may differ. */
export function checkSerialStates(cluster: SimCluster, keys: readonly string[], broken: BrokenPromises): void {
  for (const key of keys) {
    const states = statesOf(cluster, key);
    if (areSame(states)) continue;
    const texts = states.map(({ node, state: { accepted, promised, stamp, content } }) => {
      return `${node} ${stampText(accepted)} (promised ${stampText(promised)}): ${content} @${stampText(stamp)}`;
    });
    broken.add(`owners hold different states at the end: ${texts.join(', ')}`, key);
  }
}

function areSame(states: readonly ReplicaState[]): boolean {
  const [first, ...others] = states.map(({ state }) => contentOf(state));
  return first !== undefined && others.every((content) => Buffer.compare(content, first) === 0);
}

/** Encodes a state for comparison, without its promise. An absent key's stamp is a watermark, and is left out. */
function contentOf(state: SerialState): Uint8Array {
  const { accepted, content } = state;
  const stamp = content === SerialContent.never ? { counter: 0, node: 0 } : state.stamp;
  return encodeSerialState({ ...state, stamp, promised: accepted, isVote: true });
}

/** The state at each replica of the newest epoch. */
function statesOf(cluster: SimCluster, key: string): ReplicaState[] {
  const { topology } = cluster;
  if (topology === undefined) return [];
  const { bytes, view, hash, partition } = hashedKey(key, topology);
  const row = preferenceListOf(topology.owners, topology.replicas, partition);
  return cluster.names.flatMap((node) => {
    const { number, store } = cluster.node(node);
    if (store === undefined || !row.includes(number)) return [];
    const state = store.serial.read(Namespace.key, hash, view, 0, bytes.length);
    return [
      {
        node,
        state: isStatePurgedBy(store.partitionVersions.watermarkOf(partition), state) ? FRESH_SERIAL_STATE : state,
      },
    ];
  });
}
