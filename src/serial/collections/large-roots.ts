import { type BodyReader, BodyWriter, Namespace, ProtocolError, textBytes, viewOf } from '@memdb/protocol';
import { CHILD_COUNT_BYTES, contentsOffset } from '../../model/page.js';
import { nameHash } from '../../model/record.js';
import { collectionBytes } from '../../model/serial-record.js';
import type { Store } from '../../storage/store.js';

/** What a node says of a large collection in its reply to `pageRoots` (PROTOCOL.md, "Pages"). */
export interface LargeRoot {
  readonly key: Uint8Array;
  /** The counter of the ballot in which the node has accepted it. */
  readonly counter: number;
  readonly bytes: number;
  /** The beginning of the root, which names its pages. */
  readonly names: Uint8Array;
}

const REPLY_BYTES_MAX: number = 512 * 1024;

/** Looks a key up, and returns its accepted ballot's counter; 0 if it has none. */
export function acceptedCounterOf(store: Store, key: Uint8Array): number {
  const has = store.lookup(nameHash(Namespace.key, key, store.hashSeed), viewOf(key), 0, key.length);
  return has && store.found.serial ? store.found.head.acceptedCounter : 0;
}

/** The largest collections of this node. */
export function encodeLargeRoots(store: Store): Uint8Array {
  const { found } = store;
  const roots = [...store.census.largeCollections.keys()].map(textBytes).flatMap((key): LargeRoot[] => {
    const counter = acceptedCounterOf(store, key);
    if (counter === 0 || !found.head.hasRoot) return [];
    found.verify();
    const { bytes, view, offset, valueStart } = found;
    return [
      {
        key,
        counter,
        bytes: collectionBytes(view, offset),
        names: bytes.subarray(valueStart, contentsOffset(view, valueStart)),
      },
    ];
  });
  let total = 0;
  const largest = roots
    .sort((one, other) => other.bytes - one.bytes)
    .filter(({ key, names }) => {
      total += key.length + names.length;
      return total < REPLY_BYTES_MAX;
    });
  const writer = new BodyWriter().u32(largest.length);
  for (const { key, counter, bytes, names } of largest)
    writer.u16(key.length).bytes(key).u64(counter).u64(bytes).u32(names.length).bytes(names);
  return writer.finish();
}

/** Throws `ProtocolError`. */
export function decodeLargeRoots(body: BodyReader): LargeRoot[] {
  const roots: LargeRoot[] = [];
  for (let left = body.u32('count'); left > 0; left--) {
    const key = body.bytes(body.u16('key'), 'key');
    const [counter, bytes] = [body.u64('counter'), body.u64('bytes')];
    const names = body.bytes(body.u32('names'), 'names');
    if (names.length < CHILD_COUNT_BYTES || contentsOffset(viewOf(names), 0) !== names.length)
      throw new ProtocolError('bad-request', 0, 'the names of a root are malformed');
    roots.push({ key, counter, bytes, names });
  }
  return roots;
}
