import { type Client, MemDbError } from '@memdb/client';
import { readManifest } from '../../../../src/backup/backup-manifest.js';
import { restoreBackup } from '../../../../src/backup/restore-backup.js';
import { takeBackup } from '../../../../src/backup/take-backup.js';
import { verifyBackup } from '../../../../src/backup/verify-backup.js';
import { CliError } from '../../../../src/terminal/cli-error.js';
import { errorText } from '../checks/broken-promise.js';
import { contentOf } from '../checks/history.js';
import type { Begun, WorkloadContext } from '../run/workload.js';
import type { SimRandom } from '../world/sim-random.js';
import type { SimPorts } from '../world/sim-world.js';
import { RestoredCollections } from './collections/restored-collections.js';
import { libraryClient } from './connections.js';

const DIRECTORY = 'backup';
const TIMEOUT_MS = 1000;
const INDEX_BYTES: number = 64 * 1024;
/** Error codes that faults and reconfigurations explain. */
const ORDINARY: readonly string[] = ['nodes-missing', 'owners-changed'];

/**
 * Takes backups into one directory, over and over, while clients write and nodes die. Each successful backup is checked
 * at once: it is undamaged, and each key counts as a quorum read that lasted as long as the backup. Its collections
 * are whole. A failed backup leaves the previous one as it was.
 */
export class BackupActor {
  /** Backups that succeeded. */
  taken = 0;
  readonly #context: WorkloadContext;
  readonly #intervalMs: number;
  readonly #random: SimRandom;
  readonly #ports: SimPorts;
  #client: Client | undefined;
  #runs = false;

  constructor(context: WorkloadContext, intervalMs: number) {
    this.#context = context;
    this.#intervalMs = intervalMs;
    this.#random = context.world.random.fork('backups');
    this.#ports = context.world.createPorts('backup', true);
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
    return this.#runs ? ['a backup did not end'] : [];
  }

  #take(): void {
    if (this.#runs) return;
    const { world, broken, journal, workload } = this.#context;
    this.#runs = true;
    world.chains++;
    const begun = workload.beginRead('', 'a backup begins');
    this.#backUp(begun)
      .catch((error: unknown) => {
        // Missing, changed or lost nodes are expected. Any other error, such as a log that does not verify, is a bug.
        const isOrdinary = error instanceof CliError ? ORDINARY.includes(error.code) : error instanceof MemDbError;
        if (!isOrdinary) broken.add(`a backup threw: ${errorText(error)}`);
        else journal.note(undefined, () => `a backup failed: ${String(error)}`);
      })
      .finally(() => {
        this.#runs = false;
        world.chains--;
      });
  }

  async #backUp(begun: Begun): Promise<void> {
    const { cluster, journal } = this.#context;
    const { disk, clock } = this.#ports;
    this.#client ??= libraryClient(cluster, this.#ports, { timeoutMs: TIMEOUT_MS });
    const client = this.#client;
    await client.ready();
    const options = { client, disk, directory: DIRECTORY, nowMs: clock.wallMs(), timeoutMs: TIMEOUT_MS };
    const result = await takeBackup({ ...options, onProgress: () => {} });
    this.taken++;
    journal.note(undefined, () => `a backup of ${result.bytes} bytes, ${result.freshBytes} of them fresh, is done`);
    await this.#judge(client, begun);
  }

  async #judge(client: Client, begun: Begun): Promise<void> {
    const { broken, options, workload } = this.#context;
    const { disk, clock } = this.#ports;
    const manifest = readManifest(disk, DIRECTORY);
    if (manifest === undefined) {
      broken.add('there is no manifest after a backup that succeeded');
      return;
    }
    for (const { file, offset, reason } of verifyBackup(disk, manifest).damage) {
      broken.add(`a backup is damaged: ${file} at ${offset}: ${reason}`);
    }
    const restored = new Map<string, string>();
    const collections = new RestoredCollections();
    await restoreBackup({
      client: collector(client, restored, collections),
      disk,
      directory: DIRECTORY,
      manifest,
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
