import { type Ballot, FRESH_SERIAL_STATE, Namespace, SerialContent, type SerialState } from '@memdb/protocol';
import { bytesOf, type StorageWorld, viewOf } from './storage-world.js';

/** A state that an acceptor has voted for, with the stamp of its ballot; a deletion without `text`. */
export function proposalOf(accepted: Ballot, text: string | undefined, promised: Ballot = accepted): SerialState {
  return {
    ...FRESH_SERIAL_STATE,
    accepted,
    promised,
    isVote: true,
    content: text === undefined ? SerialContent.tombstone : SerialContent.value,
    stamp: { counter: accepted.counter, node: accepted.node },
    value: bytesOf(text ?? ''),
  };
}

export function readState(world: StorageWorld, key: string): SerialState {
  const bytes = bytesOf(key);
  return world.store.serial.read(Namespace.key, world.hashOf(key), viewOf(bytes), 0, bytes.length);
}

/** Stores the result of an acceptor's rule. */
export function keepState(world: StorageWorld, key: string, state: SerialState | undefined): void {
  if (state === undefined) throw new Error('the acceptor refused');
  world.untilAdmitted(4096);
  world.store.serial.appendState(Namespace.key, world.hashOf(key), bytesOf(key), state);
}
