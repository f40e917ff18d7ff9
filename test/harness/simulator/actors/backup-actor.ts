import { type Client, MemDbError } from '@memdb/client';
import { backUp } from '../../../../src/backup/back-up.js';
import type { LocalBackup } from '../../../../src/backup/backup-logs.js';
import { DirectoryStore } from '../../../../src/backup/history/directory-store.js';
import { History, type Target } from '../../../../src/backup/history/history.js';
import { withLocalBackup } from '../../../../src/backup/history/read-restore-point.js';
import { restoreBackup } from '../../../../src/backup/restore-backup.js';
import { verifyBackup } from '../../../../src/backup/verify-backup.js';
import { ObjectStoreError } from '../../../../src/ports/object-store.js';
import { CliError } from '../../../../src/terminal/cli-error.js';
import { memoryScratchFile } from '../../support/memory-store.js';
import { errorText } from '../checks/broken-promise.js';
import { contentOf } from '../checks/history.js';
import type { Begun, WorkloadContext } from '../run/workload.js';
import type { SimRandom } from '../world/sim-random.js';
import type { SimPorts } from '../world/sim-world.js';
import { BackupBucket } from './backup-bucket.js';
import { RestoredCollections } from './collections/restored-collections.js';
import { libraryClient } from './connections.js';

const DIRECTORY = 'backup';
const RUNS_AT_ONCE = 4;
const TIMEOUT_MS = 1000;
const INDEX_BYTES: number = 64 * 1024;
/** Error codes that faults, reconfigurations and a second run explain. */
const ORDINARY: readonly string[] = ['nodes-missing', 'owners-changed', 'backup-overtaken', 'no-restore-point'];

/**
 * Takes backups over and over, while clients write and nodes die: into a directory, or several at once into a bucket that
 * keeps few restore points. Each successful backup is checked at once: it is undamaged, and each key counts as a quorum
 * read that lasted as long as the backup. Its collections are whole.
 */
export class BackupActor {
  /** Backups that succeeded. */
  taken = 0;
  readonly #context: WorkloadContext;
  readonly #intervalMs: number;
  readonly #random: SimRandom;
  readonly #ports: SimPorts;
  #client: Client | undefined;
  /** Undefined if the backups go into a directory. */
  readonly #bucket: BackupBucket | undefined;
  #running = 0;
  #runs = 0;

  constructor(context: WorkloadContext, intervalMs: number) {
    this.#context = context;
    this.#intervalMs = intervalMs;
    this.#random = context.world.random.fork('backups');
    this.#ports = context.world.createPorts('backup', true);
    const pause = (ms: number): Promise<void> => new Promise((resolve) => this.#ports.timers.start(ms, resolve));
    if (this.#random.chance(0.5))
      this.#bucket = new BackupBucket(this.#random, pause, (text) => context.broken.add(text));
  }

  /** Takes backups until the virtual time `untilMs`. */
  run(untilMs: number): void {
    const { world } = this.#context;
    const atMs = world.nowMs + this.#intervalMs * this.#random.between(0.5, 1.5);
    if (atMs > untilMs) return;
    world.at(atMs, () => {
      this.#take();
      this.run(untilMs);
    });
  }

  unanswered(): string[] {
    return this.#running > 0 ? ['a backup did not end'] : [];
  }

  #take(): void {
    if (this.#running === (this.#bucket === undefined ? 1 : RUNS_AT_ONCE)) return;
    const { world, broken, journal, workload } = this.#context;
    this.#running++;
    world.chains++;
    const begun = workload.beginRead('', 'a backup begins');
    this.#backUp(begun)
      .catch((error: unknown) => {
        // Missing, changed or lost nodes are expected. Any other error, such as a log that does not verify, is a bug.
        const isOrdinary =
          error instanceof CliError
            ? ORDINARY.includes(error.code)
            : error instanceof MemDbError || error instanceof ObjectStoreError;
        if (!isOrdinary) broken.add(`a backup threw: ${errorText(error)}`);
        else journal.note(undefined, () => `a backup failed: ${String(error)}`);
      })
      .finally(() => {
        this.#running--;
        world.chains--;
      });
  }

  async #backUp(begun: Begun): Promise<void> {
    const { cluster, journal } = this.#context;
    const { disk, clock } = this.#ports;
    this.#client ??= libraryClient(cluster, this.#ports, { timeoutMs: TIMEOUT_MS });
    const client = this.#client;
    await client.ready();
    const shared = { nowMs: () => clock.wallMs(), onProgress: () => {}, onWarning: () => {}, run: `${++this.#runs}` };
    const directory: Target = { name: DIRECTORY, store: new DirectoryStore(disk), disk };
    const { manifest, bytes, freshBytes } = await backUp({
      ...shared,
      client,
      target: this.#bucket?.target(true) ?? directory,
      keep: this.#bucket && { count: 1 + this.#random.below(2) },
      isAlone: this.#bucket === undefined,
      timeoutMs: TIMEOUT_MS,
    });
    this.taken++;
    journal.note(undefined, () => `a backup of ${bytes} bytes, ${freshBytes} of them fresh, is done`);
    const history = await History.require(this.#bucket?.target(false) ?? directory);
    const point = await history.choose('id' in manifest ? { id: manifest.id } : undefined);
    await withLocalBackup(history, point, { ...shared, openSpool: memoryScratchFile }, (backup) =>
      this.#judge(client, backup, begun),
    );
  }

  async #judge(client: Client, backup: LocalBackup, begun: Begun): Promise<void> {
    const { broken, options, workload } = this.#context;
    const { clock } = this.#ports;
    for (const { file, offset, reason } of verifyBackup(backup.disk, backup.manifest).damage) {
      broken.add(`a backup is damaged: ${file} at ${offset}: ${reason}`);
    }
    const restored = new Map<string, string>();
    const collections = new RestoredCollections();
    await restoreBackup({
      client: collector(client, restored, collections),
      ...backup,
      existing: 'overwrite',
      indexBytesMax: INDEX_BYTES,
      nowMs: () => clock.wallMs(),
      timeoutMs: TIMEOUT_MS,
      onProgress: () => {},
    });
    workload.collections?.judgeBackup(collections.contents, new Set(restored.keys()), begun.ms);
    const written = new Set([...options.keys, ...(workload.collections?.keys ?? [])]);
    for (const key of [...restored.keys(), ...collections.contents.keys()]) {
      if (!written.has(key)) broken.add('a backup has it although nobody wrote it', key);
    }
    for (const key of options.keys) {
      workload.answerRead(key, begun, true, undefined, contentOf(restored.get(key)), false);
    }
  }
}

/** A client whose writes end up in a map. */
function collector(client: Client, into: Map<string, string>, { relayCommands }: RestoredCollections): Client {
  const text = (bytes: string | Uint8Array): string =>
    typeof bytes === 'string' ? bytes : Buffer.from(bytes).toString();
  const set = (key: string | Uint8Array, value: string | Uint8Array): Promise<void> => {
    into.set(text(key), text(value));
    return Promise.resolve();
  };
  const setMany = async (entries: Iterable<readonly [string | Uint8Array, string | Uint8Array]>): Promise<object[]> => {
    const all = [...entries];
    for (const [key, value] of all) await set(key, value);
    return all.map(([key]) => ({ key, error: undefined }));
  };
  // The counters of a backup are not checked here.
  const counter = (): object => ({ get: () => Promise.resolve(0n), add: (amount: bigint) => Promise.resolve(amount) });
  const methods = {
    topology: { value: client.topology },
    set: { value: set },
    setMany: { value: setMany },
    counter: { value: counter },
    relayCommands: { value: relayCommands },
  };
  return Object.create(client, methods) as Client;
}
