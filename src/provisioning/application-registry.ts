import { isDeepStrictEqual } from 'node:util';
import type { Client } from '@memdb/client';
import { type ApplicationsReport, MemDbError, type WireApplication, type WireTopology } from '@memdb/protocol';
import { readStatuses } from './node-statuses.js';

export interface RegistryOptions {
  /** Changes need an admin key. */
  readonly client: Client;
  readonly timeoutMs: number;
  readonly nowMs: () => number;
  readonly pause: (milliseconds: number) => Promise<void>;
}

/** What the nodes say about the applications. */
export interface RegistryView {
  readonly newest: ApplicationsReport;
  readonly byNode: ReadonlyMap<number, ApplicationsReport>;
  /** The nodes that have not answered. */
  readonly absent: readonly number[];
  /** It has the newest applications. */
  readonly topology: WireTopology;
}

type Status = Readonly<Record<string, unknown>>;

const POLL_MS = 100;
const STATUS_TIMEOUT_MS = 1000;

/** Reads and changes the cluster's list of applications. */
export class ApplicationRegistry {
  readonly #options: RegistryOptions;

  constructor(options: RegistryOptions) {
    this.#options = options;
  }

  /** Undefined if the nodes that answer do not tell this access key. */
  async tryRead(): Promise<RegistryView | undefined> {
    const { client, timeoutMs } = this.#options;
    const topology = await client.admin.topology(undefined, { timeoutMs });
    const { nodes } = topology;
    const byNode = new Map<number, ApplicationsReport>();
    const note = ({ number, applications }: Status): void => {
      if (applications !== undefined) byNode.set(number as number, applications as ApplicationsReport);
    };
    const numbers = nodes.map(({ number }) => number);
    for (const status of (await readStatuses<Status>(client, numbers, STATUS_TIMEOUT_MS)).statuses) note(status);
    if (byNode.size === 0) note(await client.admin.status(undefined, { timeoutMs }));
    const sorted = [...byNode].sort(([one], [other]) => one - other);
    const [newest] = sorted.map(([, report]) => report).sort((one, other) => other.revision - one.revision);
    return (
      newest && {
        newest,
        byNode: new Map(sorted),
        absent: numbers.filter((node) => !byNode.has(node)),
        topology: { ...topology, applications: newest },
      }
    );
  }

  async read(): Promise<RegistryView> {
    const view = await this.tryRead();
    if (view === undefined)
      throw new MemDbError('not-supported', 'Applications need an access key that is not restricted.');
    return view;
  }

  /** Reads until `isReached` holds, or for `waitMs`. Returns the last view. */
  async until(
    isReached: (view: RegistryView) => boolean | Promise<boolean>,
    waitMs: number = this.#options.timeoutMs,
  ): Promise<RegistryView> {
    const { nowMs, pause } = this.#options;
    for (const endMs = nowMs() + waitMs; ; await pause(POLL_MS)) {
      const view = await this.read();
      if ((await isReached(view)) || nowMs() > endMs) return view;
    }
  }

  /**
   * Replaces an application by what `edit` makes of it, and waits for the nodes that answer. `edit` runs again if another change
   * came first.
   */
  async change(
    name: string,
    edit: (held: WireApplication | undefined, view: RegistryView) => WireApplication | Promise<WireApplication>,
  ): Promise<RegistryView> {
    for (let view = await this.read(); ;) {
      const { revision } = view.newest;
      // Even an edit that changes nothing is decided, since the view may be that of a node which is cut off.
      const next = await edit(findApplication(view, name), view);
      view = await this.until(({ newest }) => newest.revision > revision || this.#request(revision, next));
      if (view.newest.revision <= revision)
        throw new MemDbError('timeout', 'The nodes have not agreed on it in time; it needs a majority of them.', {
          outcome: 'unknown',
        });
      if (!isDeepStrictEqual(findApplication(view, name), next)) continue;
      const last = await this.until(({ byNode }) => [...byNode.values()].every((report) => report.revision > revision));
      return { ...last, newest: view.newest };
    }
  }

  async #request(revision: number, next: WireApplication): Promise<false> {
    const { client, timeoutMs } = this.#options;
    await client.admin
      .change({ kind: 'application', revision, name: next.name, next }, { timeoutMs })
      .catch((error: unknown) => {
        if (!(error instanceof MemDbError && (error.retryable || error.outcome === 'unknown'))) throw error;
      });
    return false;
  }
}

export function findApplication(view: RegistryView, name: string): WireApplication | undefined {
  return view.newest.all.find((one) => one.name === name);
}
