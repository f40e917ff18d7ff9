import type { ClientActivity } from '@memdb/client/tools';
import { applicationOfKeyId } from '@memdb/protocol';

/** As long as the nodes remember theirs. The rate limit of logins bounds their number. */
const KEPT_MS = 10_000;
const CODE = 'authentication-failed';

/** The latest logins that this manager has refused for the access key of an application. */
export class RefusedLogins {
  readonly #nowMs: () => number;
  #refusals: { readonly keyId: string; readonly atMs: number }[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  note(keyId: string): void {
    if (applicationOfKeyId(keyId) !== undefined) this.#refusals = [...this.#recent, { keyId, atMs: this.#nowMs() }];
  }

  /** Adds them to the nodes' report. `rowOf` names the row of an access key, or is undefined for one that is left out. */
  addTo(clients: readonly ClientActivity[], rowOf: (keyId: string) => string | undefined): ClientActivity[] {
    const rows = new Map(clients.map((one) => [one.clientKey, one]));
    for (const [clientKey, { length }] of Map.groupBy(this.#recent, ({ keyId }) => rowOf(keyId))) {
      if (clientKey === undefined) continue;
      const idle = { operationsPerSecond: 0, writesPerSecond: 0, averageMs: 0, operations: [] };
      const row = rows.get(clientKey) ?? { clientKey, ...idle, errorsPerSecond: 0, errors: [] };
      const rate = (1000 * length) / KEPT_MS;
      const perSecond = rate + (row.errors.find(({ name }) => name === CODE)?.perSecond ?? 0);
      const errors = [{ name: CODE, perSecond }, ...row.errors.filter(({ name }) => name !== CODE)];
      rows.set(clientKey, { ...row, errorsPerSecond: row.errorsPerSecond + rate, errors });
    }
    return [...rows.values()];
  }

  get #recent(): { readonly keyId: string; readonly atMs: number }[] {
    return this.#refusals.filter(({ atMs }) => this.#nowMs() - atMs < KEPT_MS);
  }
}
