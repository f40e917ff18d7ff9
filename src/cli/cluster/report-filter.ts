import type { Client } from '@memdb/client';
import { type ShownKey, shownKeyOf } from '@memdb/client/tools';
import { type ApplicationSummary, isKeyOfApplication, keyPrefixOf, summarizeApplication } from '@memdb/protocol';
import { requireDatabase } from '../../migrate/key-address.js';
import { knownApplications } from '../../migrate/target/known-applications.js';
import { type DatabaseOwner, databaseName } from '../../model/database-names.js';
import { DatabaseRange } from '../../model/database-range.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { PlaceOptions } from './place.js';

/** What `--app` and `--database` leave of a report on the whole cluster, and how it names databases. Arguments have the cluster's numbers. */
export class ReportFilter {
  /** The chosen application, or all. */
  readonly applications: readonly ApplicationSummary[];
  /** The chosen databases; undefined for all. With an application, 0 stands for its main store. */
  readonly databases: readonly number[] | undefined;
  readonly #owners: readonly DatabaseOwner[];
  readonly #chosen: DatabaseOwner | undefined;

  private constructor(known: Awaited<ReturnType<typeof knownApplications>>, { app, database }: PlaceOptions) {
    const chosen = known.all.find(({ name }) => name === app);
    if (app !== undefined && chosen === undefined) {
      const names = known.all.map(({ name }) => name).join(', ') || 'none';
      throw new CliError(
        'not-found',
        ExitCode.failed,
        `there is no application ${JSON.stringify(app)}; this access key knows of ${names}`,
      );
    }
    const range = chosen ? new DatabaseRange(chosen.first, chosen.count) : DatabaseRange.ALL;
    this.applications = (chosen ? [chosen] : known.all).map((one) => summarizeApplication(one, known));
    this.databases =
      database === undefined ? chosen && [0, ...range.databases] : [requireDatabase(range, database, '', app)];
    this.#owners = known.all;
    this.#chosen = chosen;
  }

  /** Throws CliError if there is no such application or database. */
  static async of(client: Client, options: PlaceOptions): Promise<ReportFilter> {
    return new ReportFilter(await knownApplications(client), options);
  }

  /** What the stored names of the chosen keys begin with. */
  prefixIn(database: number): string {
    return this.#chosen && database === 0 ? keyPrefixOf(this.#chosen.name) : '';
  }

  hasDatabase(database: number): boolean {
    return this.databases?.includes(database) ?? true;
  }

  hasClientKey(id: string): boolean {
    return this.#chosen === undefined || isKeyOfApplication(id, this.#chosen.name);
  }

  /** The rows of the chosen keys, with the names that the application gives those. */
  select<Row extends ShownKey>(rows: readonly Row[]): Row[] {
    return rows.flatMap((row) => {
      const { database, key, keyBase64 } = row;
      const prefix = this.prefixIn(database);
      if (!this.hasDatabase(database) || !key.startsWith(prefix)) return [];
      const name = keyBase64 === undefined ? Buffer.from(key) : Buffer.from(keyBase64, 'base64');
      return { ...row, ...shownKeyOf(database, name.subarray(prefix.length)) };
    });
  }

  /** For a table. */
  nameOf(database: number): string {
    return this.#chosen && database === 0 ? 'main' : databaseName(this.#owners, database);
  }

  /** For `--json`. With an application, a row has its store, and the number that its database has there. */
  documents<Row extends { readonly database?: number | undefined }>(
    rows: readonly Row[],
  ): (Omit<Row, 'database'> | Row)[] {
    const chosen = this.#chosen;
    return rows.map((row) => {
      if (chosen === undefined || row.database === undefined) return row;
      return row.database === 0
        ? { ...row, store: 'main', database: undefined }
        : { ...row, store: 'redis', database: row.database - chosen.first };
    });
  }
}
