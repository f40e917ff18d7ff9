import type { WireApplication } from '@memdb/protocol';
import { openCountOf } from '@memdb/protocol/internal';
import { DATABASES } from './database-prefix.js';

/**
 * The databases that a client reaches, which it numbers from 0 (docs/design/rights.md#database-numbers). Every translation
 * between a client's numbers and the cluster's goes through here.
 */
export class DatabaseRange {
  static readonly ALL: DatabaseRange = new DatabaseRange(0, DATABASES);
  /** The cluster's database that the client calls 0. */
  readonly first: number;
  readonly count: number;

  constructor(first: number, count: number) {
    this.first = first;
    this.count = count;
  }

  /** Whether the client's numbers are the cluster's. Hot path. */
  get isAll(): boolean {
    return this.count === DATABASES;
  }

  /** The cluster's numbers. */
  get databases(): number[] {
    return Array.from({ length: this.count }, (_, number) => this.first + number);
  }

  has(database: number): boolean {
    return database >= this.first && database < this.first + this.count;
  }

  /** The cluster's database that the client calls `number`; undefined if it has none. */
  databaseOf(number: number): number | undefined {
    return number >= 0 && number < this.count ? this.first + number : undefined;
  }

  /** What the client calls a database of the cluster. One that it cannot select keeps the cluster's number. */
  numberOf(database: number): number {
    return this.has(database) ? database - this.first : database;
  }

  equals(other: DatabaseRange): boolean {
    return this.first === other.first && this.count === other.count;
  }

  overlaps(other: DatabaseRange): boolean {
    return this.has(other.first) || other.has(this.first);
  }
}

/** The databases that an application is giving back, which are usually none. */
export function returnedRangeOf(application: WireApplication): DatabaseRange {
  const open = openCountOf(application);
  return new DatabaseRange(application.first + open, application.count - open);
}

/** "database 32" or "the databases 32 to 47". */
export function describeDatabases(first: number, count: number): string {
  return count === 1 ? `database ${first}` : `the databases ${first} to ${first + count - 1}`;
}
