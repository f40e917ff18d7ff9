import {
  type Ballot,
  type CollectionTypeName,
  collectionTypeName,
  compareBallots,
  compareStamps,
  MemDbError,
  SerialContent,
  type SerialState,
  type WireStamp,
} from '@memdb/protocol';
import type { KeyPlacement } from '../dispatch/routes.js';
import type { QuorumGetResult } from '../request/quorum-result.js';

/** One replica's Paxos acceptor state for a serial (linearizable) key (PROTOCOL.md, "Serial state"). */
export interface OwnerConsensus {
  /** The highest ballot that the replica promised. It refuses lower ones. */
  readonly promised: Ballot;
  /** The ballot in which the replica accepted its value; undefined if it accepted none. */
  readonly accepted: Ballot | undefined;
  /** Whether the replica's value counts towards a Paxos majority. False if it was only copied to a joining replica. */
  readonly isVote: boolean;
}

/** The version of a key that one replica holds, as reported by `db.explain`. */
export interface OwnerVersion {
  readonly node: number;
  /** The replica's position in the preference list, starting at 1. */
  readonly place: number;
  /** How the replica's version compares with those of the other replicas. */
  readonly holds: 'newest' | 'older' | 'nothing' | 'no-answer';
  /** The Lamport timestamp of the replica's version; undefined if the replica did not answer. */
  readonly stamp: WireStamp | undefined;
  /** The value that the replica holds; undefined if it holds none, or a collection. */
  readonly bytes: Uint8Array | undefined;
  /** The type of the collection that the replica holds, if it holds one. */
  readonly collection?: CollectionTypeName;
  readonly error: MemDbError | undefined;
  /** The replica's Paxos state; undefined if the key does not use Paxos or the replica did not answer. */
  readonly consensus: OwnerConsensus | undefined;
}

/** The result of `db.explain`: where a key is stored, and why its newest version wins. */
export interface KeyExplanation {
  readonly hash: number;
  readonly partition: number;
  readonly epoch: number;
  /** The key's winning value; undefined if the key is absent, or holds a collection. */
  readonly bytes: Uint8Array | undefined;
  /** The type of the collection that the key holds, if it holds one. */
  readonly collection?: CollectionTypeName;
  readonly stamp: WireStamp;
  /** When the value expires; undefined if it never does. */
  readonly expiresAt?: Date;
  /** Whether every replica that answered holds the newest version. */
  readonly agreed: boolean;
  /** Whether the key is serial (managed by Paxos), which is the case once any replica has promised a ballot for it. */
  readonly isSerial: boolean;
  readonly owners: readonly OwnerVersion[];
  /** A human-readable explanation, in a sentence or two, of why the newest version wins. */
  readonly why: string;
}

/** What a quorum read of the key gave: a version or, for a collection, the error `wrong-type`. */
type ReadResult = QuorumGetResult | MemDbError;

/** Where the type is in the value that an acceptor reports for a collection (PROTOCOL.md, "Serial state"). */
const COLLECTION_TYPE_OFFSET = 2;

/**
 * Reads the key with `ask(replies)` from all replicas, or else from a majority, or else from one. Then asks
 * each replica for its acceptor state with `inspect(node)`, which decides the value of a serial key.
 */
export async function explain(
  place: KeyPlacement,
  ask: (replies: number) => Promise<QuorumGetResult>,
  inspect: (node: number) => Promise<SerialState>,
): Promise<KeyExplanation> {
  const { owners, ...where } = place;
  const result = await readFromMostReplicas(owners.length, ask);
  const states = await Promise.all(owners.map((node) => fetchAcceptorState(node, result, inspect)));
  if (states.some(hasPromisedBallot)) return { ...where, isSerial: true, ...explainSerial(owners, states, result) };
  // The key holds a collection, but no replica that has it has sent its state.
  if (result instanceof MemDbError) throw states.find((state) => state instanceof MemDbError) ?? result;
  const versions = owners.map((node, index) => replicaVersionOf(node, index + 1, result));
  const { bytes, stamp, expiresAt, agreed } = result;
  const expiry = expiresAt === undefined ? {} : { expiresAt };
  return {
    ...where,
    bytes,
    stamp,
    ...expiry,
    agreed,
    isSerial: false,
    owners: versions,
    why: explainPlainWinner(result, versions),
  };
}

/** Fetches one replica's Paxos state for the key. If the replica failed the preceding read, returns that error. */
async function fetchAcceptorState(
  node: number,
  read: ReadResult,
  inspect: (node: number) => Promise<SerialState>,
): Promise<SerialState | MemDbError> {
  const responses = read instanceof MemDbError ? [] : read.responses;
  const error = responses.find((response) => response.node === node)?.error;
  if (error !== undefined) return error;
  try {
    return await inspect(node);
  } catch (failure) {
    if (!(failure instanceof MemDbError) || failure.code === 'aborted' || failure.code === 'client-closed')
      throw failure;
    return failure;
  }
}

async function readFromMostReplicas(
  owners: number,
  ask: (replies: number) => Promise<QuorumGetResult>,
): Promise<ReadResult> {
  let last: unknown;
  for (const replies of [owners, Math.floor(owners / 2) + 1, 1]) {
    try {
      return await ask(replies);
    } catch (error) {
      if (error instanceof MemDbError && error.code === 'wrong-type') return error;
      if (!(error instanceof MemDbError) || (error.code !== 'unavailable' && error.code !== 'timeout')) throw error;
      last = error;
    }
  }
  throw last;
}

function replicaVersionOf(node: number, place: number, result: QuorumGetResult): OwnerVersion {
  const response = result.responses.find((candidate) => candidate.node === node);
  const stamp = response?.stamp;
  if (stamp === undefined) {
    return {
      node,
      place,
      holds: 'no-answer',
      stamp: undefined,
      bytes: undefined,
      error: response?.error,
      consensus: undefined,
    };
  }
  const isNewest = stamp.counter === result.stamp.counter && stamp.node === result.stamp.node;
  const holds = isPurgeWatermark(stamp) ? 'nothing' : isNewest ? 'newest' : 'older';
  return { node, place, holds, stamp, bytes: response?.bytes, error: undefined, consensus: undefined };
}

/**
 * Whether a stamp means that the replica lacks the key. It then sends its purge watermark (the timestamp up to which it
 * has erased tombstones), which has node number 0.
 */
function isPurgeWatermark({ node }: WireStamp): boolean {
  return node === 0;
}

function explainPlainWinner({ stamp, bytes }: QuorumGetResult, versions: readonly OwnerVersion[]): string {
  if (stamp.counter === 0) return 'No replica that answered has ever held this key.';
  if (isPurgeWatermark(stamp)) {
    return 'No replica that answered holds this key: it was never written, or it was purged after its deletion or expiry.';
  }
  const what = bytes === undefined ? 'The deletion' : 'This value';
  const stamped = `${what} was stamped ${stamp.counter} by node ${stamp.node}`;
  const rival = versions.find(({ holds }) => holds === 'older');
  if (rival?.stamp === undefined) {
    const empty = versions.filter(({ holds }) => holds === 'nothing');
    if (empty.length > 0) return `${stamped}. It is the only version; ${formatNodesAsSubject(empty)} without it.`;
    const holders = versions.filter(({ holds }) => holds === 'newest').length;
    return `${stamped}; every replica that answered (${holders}) holds it, and none holds anything newer.`;
  }
  const reason =
    rival.stamp.counter === stamp.counter
      ? `the counters are equal, and node number ${stamp.node} is higher than ${rival.stamp.node}`
      : `${stamp.counter} is higher than ${rival.stamp.counter}, the counter of the version on node ${rival.node}`;
  return `${stamped}. It wins because ${reason}. Replicas that were behind are repaired by this read.`;
}

type SerialExplanation = Pick<
  KeyExplanation,
  'bytes' | 'collection' | 'stamp' | 'expiresAt' | 'agreed' | 'owners' | 'why'
>;

/** Whether a replica answered, and has promised a ballot for the key. */
function hasPromisedBallot(state: SerialState | MemDbError): state is SerialState {
  return !(state instanceof MemDbError) && state.promised.counter !== 0;
}

/** Explains the value of a Paxos-managed key from its replicas' acceptor states. `read` is a quorum read of the key. */
function explainSerial(
  owners: readonly number[],
  states: readonly (SerialState | MemDbError)[],
  read: ReadResult,
): SerialExplanation {
  const answered = states.filter((state): state is SerialState => !(state instanceof MemDbError));
  const top = answered.reduce((best, state) => (compareStates(state, best) > 0 ? state : best));
  const versions = owners.map((node, index) => serialVersionOf(node, index + 1, states[index] as SerialState, top));
  const votes = answered.filter((state) => state.isVote && isSameBallot(state.accepted, top.accepted)).length;
  const isDecided = top.accepted.counter !== 0 && votes > owners.length / 2;
  const { expiresAtMs, ...version } =
    isDecided || read instanceof MemDbError
      ? { ...acceptedContentOf(top), stamp: top.stamp, expiresAtMs: top.expiresAtMs }
      : { bytes: read.bytes, stamp: read.stamp, expiresAtMs: Number(read.expiresAt ?? 0) };
  const expiry = expiresAtMs === 0 ? {} : { expiresAt: new Date(expiresAtMs) };
  const agreed = staleReplicasOf(top, versions).length === 0;
  return {
    ...version,
    ...expiry,
    agreed,
    owners: versions,
    why: explainPaxosOutcome(top, votes, isDecided, versions),
  };
}

/** Returns the replicas that lack the key's newest version. If the key was never written, an empty one is not stale. */
function staleReplicasOf(top: SerialState, versions: readonly OwnerVersion[]): OwnerVersion[] {
  const hasVersion = top.content !== SerialContent.never;
  return versions.filter(({ holds }) => holds === 'older' || (holds === 'nothing' && hasVersion));
}

/** Formats replicas as the subject of a sentence: "node 1 is", or "node 1 and node 3 are". */
function formatNodesAsSubject(owners: readonly OwnerVersion[]): string {
  return `${owners.map(({ node }) => `node ${node}`).join(' and ')} ${owners.length === 1 ? 'is' : 'are'}`;
}

/** Orders two acceptor states by accepted ballot, then by the Lamport timestamp of their values. */
function compareStates(a: SerialState, b: SerialState): number {
  return (
    compareBallots(a.accepted, b.accepted) ||
    compareStamps(a.stamp.counter, a.stamp.node, b.stamp.counter, b.stamp.node)
  );
}

function isSameBallot(a: Ballot, b: Ballot): boolean {
  return compareBallots(a, b) === 0;
}

function acceptedContentOf({ content, value, hasRoot }: SerialState): Pick<OwnerVersion, 'bytes' | 'collection'> {
  if (content !== SerialContent.value) return { bytes: undefined };
  const collection = hasRoot === true ? collectionTypeName(value[COLLECTION_TYPE_OFFSET] ?? 0) : undefined;
  return collection === undefined ? { bytes: value } : { bytes: undefined, collection };
}

function serialVersionOf(node: number, place: number, state: SerialState | MemDbError, top: SerialState): OwnerVersion {
  if (state instanceof MemDbError) {
    return { node, place, holds: 'no-answer', stamp: undefined, bytes: undefined, error: state, consensus: undefined };
  }
  const { promised, accepted, isVote, content, stamp } = state;
  const isNewest = compareStates(state, top) === 0;
  const holds = content === SerialContent.never ? 'nothing' : isNewest ? 'newest' : 'older';
  const consensus = { promised, accepted: accepted.counter === 0 ? undefined : accepted, isVote };
  return {
    ...{ node, place, holds, stamp, ...acceptedContentOf(state), error: undefined },
    consensus: promised.counter === 0 && accepted.counter === 0 ? undefined : consensus,
  };
}

function explainPaxosOutcome(
  top: SerialState,
  votes: number,
  isDecided: boolean,
  versions: readonly OwnerVersion[],
): string {
  const owners = versions.length;
  const promised = versions.reduce<Ballot | undefined>((highest, { consensus }) => {
    return consensus !== undefined && (highest === undefined || compareBallots(consensus.promised, highest) > 0)
      ? consensus.promised
      : highest;
  }, undefined);
  const next =
    promised === undefined || compareBallots(promised, top.accepted) <= 0
      ? ''
      : ` ${formatBallot(promised)} is promised for the next round.`;
  if (top.accepted.counter === 0) {
    return `This is a serial key, and nothing was accepted yet: the next round starts from the newest plain version that a majority of its ${owners} replicas holds.${next}`;
  }
  const accepted = `${formatBallot(top.accepted)} was accepted by ${votes} of the ${owners} replicas`;
  if (!isDecided) {
    return `This is a serial key. ${accepted}, which is no majority as far as they answer: the next round settles whether it was decided.${next}`;
  }
  const late = staleReplicasOf(top, versions);
  const behind =
    late.length === 0
      ? ''
      : ` ${upperFirst(formatNodesAsSubject(late))} behind; a lower ballot decides nothing any more, and repair brings this one.`;
  return `${describeDecidedValue(top)}: this is a serial key, and ${lowerFirst(accepted)}, a majority, so every later round starts from it.${behind}${next}`;
}

/**
 * Describes in words what Paxos decided for a key. It never says "deleted", because Paxos stores every absent value as
 * a tombstone.
 */
function describeDecidedValue(state: SerialState): string {
  const { content } = state;
  const { collection } = acceptedContentOf(state);
  if (collection !== undefined)
    return `The key holds a collection of type ${collection}, and this version of it is decided`;
  if (content === SerialContent.never) return 'The key has no value, and no write to it was applied';
  return content === SerialContent.value ? 'This value is decided' : 'That the key has no value is decided';
}

function formatBallot({ counter, node, generation }: Ballot): string {
  return `Ballot ${counter} of node ${node} (start ${generation})`;
}

function lowerFirst(text: string): string {
  return text.slice(0, 1).toLowerCase() + text.slice(1);
}

function upperFirst(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}
