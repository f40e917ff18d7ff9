import type { WireApplication } from '@memdb/protocol';

/** How output names a database of the cluster. One that belongs to no application has only its number. */

export type DatabaseOwner = Pick<WireApplication, 'name' | 'first' | 'count'>;
/** Undefined where they are not known, as in the manifest of an older backup. */
export type DatabaseOwners = readonly DatabaseOwner[] | undefined;

/** The application that has a database, and the number that it has there. */
export function ownedAs(
  owners: DatabaseOwners,
  database: number,
): { readonly application: string; readonly number: number } | undefined {
  const owner = owners?.find(({ first, count }) => database >= first && database < first + count);
  return owner && { application: owner.name, number: database - owner.first };
}

/** For tables: `shop/1`, or `16`. */
export function databaseName(owners: DatabaseOwners, database: number): string {
  const owned = ownedAs(owners, database);
  return owned ? `${owned.application}/${owned.number}` : `${database}`;
}

/** For sentences: "database 1 of shop's Redis store", or "database 16". */
export function describeDatabase(owners: DatabaseOwners, database: number): string {
  const owned = ownedAs(owners, database);
  return owned ? `database ${owned.number} of ${owned.application}'s Redis store` : `database ${database}`;
}

/** The options with which a command reaches it. */
export function databaseFlags(owners: DatabaseOwners, database: number): string {
  const owned = ownedAs(owners, database);
  return owned ? `--app ${owned.application} --database ${owned.number}` : `--database ${database}`;
}

/** Only what names their databases; undefined if there are none. */
export function ownersAmong(applications: DatabaseOwners): DatabaseOwners {
  return applications?.length ? applications.map(({ name, first, count }) => ({ name, first, count })) : undefined;
}
