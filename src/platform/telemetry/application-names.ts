import { isKeyOfApplication } from '@memdb/protocol';
import { type DatabaseOwners, databaseName, ownedAs } from '../../model/database-names.js';
import type { LogFields } from '../../ports/telemetry.js';
import type { LabelledCell, MetricFamily } from './metric-registry.js';

/** A database may pass to another application, so code logs and counts by the cluster's number, and the names are added on the way out. */

/** Names the application of a log line's `database`, or of its access key in `key`. */
export function fieldsWithApplication(fields: LogFields, owners: DatabaseOwners): LogFields {
  const { database, databases, key } = fields;
  const owned = typeof database === 'number' ? ownedAs(owners, database) : undefined;
  const application =
    owned?.application ?? owners?.find(({ name }) => typeof key === 'string' && isKeyOfApplication(key, name))?.name;
  if (application === undefined) return fields;
  const isOfOneDatabase = owned !== undefined && databases === undefined;
  return { application, ...(isOfOneDatabase && { databaseName: databaseName(owners, Number(database)) }), ...fields };
}

/** Gives each series of an application's database the labels `application` and `database_name`. */
export function familyWithApplications(family: MetricFamily, owners: DatabaseOwners): MetricFamily {
  if (!family.labelNames.includes('database')) return family;
  const cells = new Map<string, LabelledCell<unknown>>(family.cells);
  for (const [id, { labels, cell }] of cells) {
    const database = Number(labels.database);
    const application = ownedAs(owners, database)?.application;
    if (application !== undefined)
      cells.set(id, { cell, labels: { ...labels, application, database_name: databaseName(owners, database) } });
  }
  return { ...family, labelNames: [...family.labelNames, 'application', 'database_name'], cells } as MetricFamily;
}
