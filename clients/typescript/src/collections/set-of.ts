import type { OperationOptions, Value } from '../options.js';
import { Collection, type CollectionScan } from './collection.js';
import { arrayOf, optional, readBoolean, readBytes } from './replies.js';
import { countWord, type Values, valueWords } from './words.js';

/** Distinct members without an order, stored under one key; get one with `db.setOf(key)`. */
export class SetOf<Element = string> extends Collection<Element> {
  protected readonly sizeCommand: string = 'scard';

  /** The same set, returning members as bytes. */
  asBytes(): SetOf<Uint8Array> {
    return new SetOf(this.commands, readBytes);
  }

  /** Adds one member or several, and returns how many are new. */
  async add(members: Values, options?: OperationOptions): Promise<number> {
    return this.executeUnlessEmpty(['sadd', ...valueWords(members)], options);
  }

  /** Deletes one member or several, and returns how many existed. */
  async delete(members: Values, options?: OperationOptions): Promise<number> {
    return this.executeUnlessEmpty(['srem', ...valueWords(members)], options);
  }

  /** Returns whether the set has this member. */
  contains(member: Value, options?: OperationOptions): Promise<boolean> {
    return this.commands.query(['sismember', member], readBoolean, options);
  }

  /** Returns all members in one reply. Use `scan` for a large set. */
  async getAll(options?: OperationOptions): Promise<Set<Element>> {
    return new Set(await this.commands.query(['smembers'], arrayOf(this.readElement), options));
  }

  /** Removes a random member and returns it; undefined if the set is empty. */
  pop(options?: OperationOptions): Promise<Element | undefined> {
    return this.commands.execute(['spop'], optional(this.readElement), options);
  }

  /** Removes up to `count` random members and returns them. */
  async popMany(count: number, options?: OperationOptions): Promise<Element[]> {
    return this.commands.execute(['spop', countWord('count', count)], arrayOf(this.readElement), options);
  }

  /** Iterates over the members, in no particular order. A member that exists throughout is returned exactly once. */
  scan(options?: OperationOptions): CollectionScan<Element> {
    return this.scanMembers('sscan', arrayOf(this.readElement), options);
  }
}
