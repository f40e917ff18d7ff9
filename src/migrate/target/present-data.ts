import { inParallel } from '@memdb/client/tools';
import { SpaceCommand } from '@memdb/protocol';
import type { KeyAddress } from '../key-address.js';
import { errorOf, listOf, textOf } from '../replies.js';
import { COUNTERS_IN_FLIGHT } from './counter-writer.js';
import { type EntrySize, type LargeCollection, type StoreDemand, sizeOf } from './demand.js';
import { CollectionError, KeyCommands, orThrow, withKey } from './key-commands.js';
import type { ReadKey } from './read-key.js';
import type { ReadOptions } from './read-options.js';
import { isCounterError, readValues } from './set-counter.js';
import { stagingAddressOf } from './staged-collection.js';
import { openKeys } from './whole-keys.js';
import type { WriteOptions } from './write-options.js';

const KEYS_IN_FLIGHT = 16;

export interface PresenceOptions extends ReadOptions, Pick<WriteOptions, 'keepsExisting' | 'stagingPrefix'> {
  /** The longest name that the nodes take. */
  readonly keyBytesMax: number;
  /** A space keeps what it has. With `keepsExisting` that is taken for a part of the demand, and otherwise for other keys. */
  readonly mergesSpaces?: boolean;
}

/** What a cluster holds already of the demand of one store, as after an earlier run. Sizes are live bytes. */
export interface PresentData {
  /** What the demand replaces or leaves as it is. It includes `leftovers`. */
  readonly bytes: number;
  /** The large collections that exist and are to be replaced, each with what it then takes twice. */
  readonly doubled: readonly LargeCollection[];
  /** The staging keys of an interrupted run. */
  readonly leftovers: readonly KeyAddress[];
}

export async function readPresentData(store: StoreDemand, options: PresenceOptions): Promise<PresentData> {
  const { keepsExisting, stagingPrefix } = options;
  const doubled: LargeCollection[] = [];
  const leftovers: KeyAddress[] = [];
  let [bytes, sampledBytes] = [0, store.liveBytes];
  await inParallel([...store.large.values()], KEYS_IN_FLIGHT, async (large) => {
    const staging = stagingAddressOf(large, stagingPrefix);
    const [stored, left] = [
      isMerged(large, options) && !keepsExisting ? 0 : await storedBytes(large, options),
      large.isUnbegun ? await storedBytes(staging, options) : 0,
    ];
    const present = staysWhole(large, options) && stored > 0 ? large.liveBytes : Math.min(stored, large.liveBytes);
    sampledBytes -= large.liveBytes;
    bytes += present + left;
    if (present > 0 && !keepsExisting) doubled.push({ ...large, liveBytes: present });
    if (left > 0) leftovers.push(staging);
  });
  return { bytes: bytes + sampledBytes * (await presentShare(store.samples, options)), doubled, leftovers };
}

export async function removeLeftovers(leftovers: readonly KeyAddress[], options: ReadOptions): Promise<void> {
  await inParallel(leftovers, KEYS_IN_FLIGHT, async (address) => {
    const { key } = address;
    const commands = commandsFor(address, options);
    const [type] = await commands.read(key, [['type']]);
    if (textOf(type) === 'space') orThrow(await inSpaces(options).attempt(key, [[SpaceCommand.drop]], true));
    else await commands.write(key, [['del']]);
  });
}

/** 0 also for a key that cannot be read. Its write will say why. */
async function storedBytes(address: KeyAddress, options: PresenceOptions): Promise<number> {
  if (!isReadable(address, options)) return 0;
  try {
    const { key } = address;
    const replies = await commandsFor(address, options).query(key, withKey(key, [['type'], ['memory usage']]));
    if (errorOf(replies[0]) !== undefined || textOf(replies[0]) !== 'space') return Number(orThrow(replies)[1] ?? 0);
    return Number(listOf(orThrow(await inSpaces(options).query(key, [[SpaceCommand.size]]))[0])[1]);
  } catch (error) {
    if (error instanceof CollectionError) return 0;
    throw error;
  }
}

async function presentShare(samples: readonly EntrySize[], options: PresenceOptions): Promise<number> {
  const shares = new Map<KeyAddress, number>();
  const readable = [
    ...new Set(
      samples.filter((sample) => isReadable(sample, options) && (options.keepsExisting || !isMerged(sample, options))),
    ),
  ];
  const [counters, keys] = [true, false].map((is) => readable.filter(({ kind }) => (kind === 'counter') === is));
  await inParallel(counters, COUNTERS_IN_FLIGHT, async (sample) => {
    const sums = await readValues(options, sample.key).catch((error: unknown) =>
      isCounterError(error) ? new Map() : Promise.reject(error),
    );
    shares.set(sample, Math.min(1, sums.size));
  });
  let at = 0;
  for await (const [sample, stored] of openKeys(options, keys)) {
    const size = keys[at++];
    if (stored === undefined || stored instanceof Error) continue;
    shares.set(sample, staysWhole(size, options) ? 1 : Math.min(1, (await liveBytesOf(stored)) / size.liveBytes));
  }
  return samples.reduce((sum, sample) => sum + (shares.get(sample) ?? 0), 0) / Math.max(1, samples.length);
}

/** Infinite for a collection that takes several reads. */
async function liveBytesOf(stored: NonNullable<ReadKey>): Promise<number> {
  if (stored.kind !== 'opened') return sizeOf(stored).liveBytes;
  if (!stored.isWhole) return Number.POSITIVE_INFINITY;
  let bytes = 0;
  for await (const part of stored.parts) bytes += sizeOf(part).liveBytes;
  return bytes;
}

function isMerged({ isSpace }: Pick<EntrySize, 'isSpace'>, { mergesSpaces }: PresenceOptions): boolean {
  return isSpace === true && mergesSpaces === true;
}

/** Whether a key that exists gets nothing. */
function staysWhole(key: Pick<EntrySize, 'isSpace'>, options: PresenceOptions): boolean {
  return options.keepsExisting && !isMerged(key, options);
}

function isReadable({ key }: KeyAddress, { keyBytesMax }: PresenceOptions): boolean {
  return key.length > 0 && key.length <= keyBytesMax;
}

function inSpaces({ client, timeoutMs }: ReadOptions): KeyCommands {
  return new KeyCommands(client, timeoutMs, 'space');
}

function commandsFor({ database }: KeyAddress, { client, timeoutMs }: ReadOptions): KeyCommands {
  return new KeyCommands(client, timeoutMs, database === undefined ? undefined : { database });
}
