import type { Tree } from '../../../../collections/tree.js';
import { sized, varint } from '../../../../collections/tree-node.js';
import { printableArgument } from '../../core/arguments.js';
import { RedisError } from '../../core/reply.js';
import { parserOf } from '../stream.js';
import { ID_BYTES, type IdKey, ZERO_KEY } from '../stream-ids.js';

/** No entry has the id 0-0, so keys that begin with it lie between a stream's header and its entries. */
const POSITIONS = `${ZERO_KEY}g`;
const MEMBERS = `${ZERO_KEY}h`;
const ABOVE_ALL_IDS = '\xff'.repeat(ID_BYTES + 1);
/** Each pending entry repeats the names of its group and consumer. */
const NAME_BYTES_MAX = 1024;

export interface Position {
  /** The id of the last entry that was delivered as new. */
  readonly lastId: IdKey;
  /** How many entries the stream has had up to there, if that is known. */
  readonly read: number | undefined;
}

export interface Consumer {
  readonly name: string;
  /** When it last asked for entries, and when it last got a pending one; -1 for never. */
  readonly seenMs: number;
  readonly activeMs: number;
}

export interface Pending {
  readonly id: IdKey;
  readonly consumer: string;
  readonly deliveredAtMs: number;
  readonly deliveries: number;
}

export interface PendingRange {
  readonly from?: string;
  /** Excluded. */
  readonly to?: string;
  readonly consumer?: string | undefined;
}

function decodePosition(value: string): Position {
  const body = parserOf(value);
  return { lastId: body.text(ID_BYTES), read: body.isAtEnd ? undefined : body.varint() };
}

function decodeConsumer(name: string, value: string): Consumer {
  const body = parserOf(value);
  return { name, seenMs: body.varint(), activeMs: body.varint() - 1 };
}

function decodePending(id: IdKey, value: string): Pending {
  const body = parserOf(value);
  return { id, deliveredAtMs: body.varint(), deliveries: body.varint(), consumer: body.rest() };
}

function checkedName(name: string): string {
  if (name.length <= NAME_BYTES_MAX) return name;
  throw new RedisError(`ERR the name of a group or consumer may have ${NAME_BYTES_MAX} bytes`);
}

export function noKeyOrGroup(key: string, group: string, where = ''): never {
  const [ofKey, ofGroup] = [key, group].map(printableArgument);
  throw new RedisError(`NOGROUP No such key '${ofKey}' or consumer group '${ofGroup}'${where}`);
}

export function noGroup(key: string, group: string): never {
  const [ofKey, ofGroup] = [key, group].map(printableArgument);
  throw new RedisError(`NOGROUP No such consumer group '${ofGroup}' for key name '${ofKey}'`);
}

/**
 * A consumer group in the tree of its stream (docs/design/log-format.md#collections). Invariant: each pending entry has one
 * record by its id, and one under its consumer. Counts are differences of ranks, so none is stored.
 */
export class Group {
  readonly name: string;
  readonly #tree: Tree;
  readonly #prefix: string;
  #position: Position;

  private constructor(tree: Tree, name: string, position: Position) {
    this.name = name;
    this.#tree = tree;
    this.#prefix = MEMBERS + sized(name);
    this.#position = position;
  }

  static find(tree: Tree, name: string): Group | undefined {
    const value = tree.get(POSITIONS + name);
    return value === undefined ? undefined : new Group(tree, name, decodePosition(value));
  }

  /** The stream must exist. */
  static create(tree: Tree, name: string, position: Position): Group {
    const group = new Group(tree, checkedName(name), position);
    group.moveTo(position);
    return group;
  }

  static countIn(tree: Tree): number {
    return tree.rankOf(MEMBERS) - tree.rankOf(POSITIONS);
  }

  static allIn(tree: Tree): Group[] {
    const groups: Group[] = [];
    tree.each(tree.rankOf(POSITIONS), tree.rankOf(MEMBERS), (key, value) =>
      groups.push(new Group(tree, key.slice(POSITIONS.length), decodePosition(value))),
    );
    return groups;
  }

  get position(): Position {
    return this.#position;
  }

  moveTo(position: Position): void {
    this.#position = position;
    this.#tree.put(POSITIONS + this.name, position.lastId + (position.read === undefined ? '' : varint(position.read)));
  }

  destroy(): void {
    this.#tree.cut(...this.#ranks('a', 'z'));
    this.#tree.delete(POSITIONS + this.name);
  }

  #ranks(from: string, to: string): [from: number, to: number] {
    return [this.#tree.rankOf(this.#prefix + from), this.#tree.rankOf(this.#prefix + to)];
  }

  get consumerCount(): number {
    const [from, to] = this.#ranks('c', 'd');
    return to - from;
  }

  consumers(): Consumer[] {
    const found: Consumer[] = [];
    const nameAt = this.#prefix.length + 1;
    this.#tree.each(...this.#ranks('c', 'd'), (key, value) => found.push(decodeConsumer(key.slice(nameAt), value)));
    return found;
  }

  consumer(name: string): Consumer | undefined {
    const value = this.#tree.get(`${this.#prefix}c${name}`);
    return value === undefined ? undefined : decodeConsumer(name, value);
  }

  /** Notes that a consumer has asked for entries. Returns whether it is new. */
  see(name: string, nowMs: number, isActive: boolean): boolean {
    const activeMs = isActive ? nowMs : (this.consumer(name)?.activeMs ?? -1);
    return this.#tree.put(`${this.#prefix}c${checkedName(name)}`, varint(nowMs) + varint(activeMs + 1));
  }

  /** Returns the number of its pending entries, which go with it. */
  deleteConsumer(consumer: string): number {
    const owned = this.listPending({ consumer }, Number.POSITIVE_INFINITY);
    for (const pending of owned) this.release(pending);
    this.#tree.delete(`${this.#prefix}c${consumer}`);
    return owned.length;
  }

  pending(id: IdKey): Pending | undefined {
    const value = this.#tree.get(`${this.#prefix}p${id}`);
    return value === undefined ? undefined : decodePending(id, value);
  }

  #ownerKey({ consumer, id }: Pending): string {
    return `${this.#prefix}o${sized(consumer)}${id}`;
  }

  /** `before` is what `pending` returns for the id. */
  assign(next: Pending, before: Pending | undefined): void {
    const { id, deliveredAtMs, deliveries, consumer } = next;
    this.#tree.put(`${this.#prefix}p${id}`, varint(deliveredAtMs) + varint(deliveries) + checkedName(consumer));
    if (before?.consumer === consumer) return;
    if (before !== undefined) this.#tree.delete(this.#ownerKey(before));
    this.#tree.put(this.#ownerKey(next), '');
  }

  release(pending: Pending): void {
    this.#tree.delete(`${this.#prefix}p${pending.id}`);
    this.#tree.delete(this.#ownerKey(pending));
  }

  #pendingRanks({ from = '', to = ABOVE_ALL_IDS, consumer }: PendingRange): [from: number, to: number] {
    const start = consumer === undefined ? 'p' : `o${sized(consumer)}`;
    return this.#ranks(start + from, start + to);
  }

  pendingCount(consumer?: string): number {
    const [from, to] = this.#pendingRanks({ consumer });
    return to - from;
  }

  /** The lowest and the highest pending id. There must be one. */
  get pendingEnds(): IdKey[] {
    const [from, to] = this.#pendingRanks({});
    return [from, to - 1].map((rank) => this.#tree.entryAt(rank)[0].slice(-ID_BYTES));
  }

  /** Visits pending entries in the order of their ids, until `visit` returns false. It must not change the tree. */
  eachPending(range: PendingRange, visit: (pending: Pending) => boolean): void {
    this.#tree.each(...this.#pendingRanks(range), (key, value) => {
      const id = key.slice(-ID_BYTES);
      return visit(range.consumer === undefined ? decodePending(id, value) : (this.pending(id) as Pending));
    });
  }

  /** `most` must be positive. */
  listPending(range: PendingRange, most: number): Pending[] {
    const found: Pending[] = [];
    this.eachPending(range, (pending) => found.push(pending) < most);
    return found;
  }
}
