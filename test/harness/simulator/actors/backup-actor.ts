import { type Client, MemDbError } from '@memdb/client';
import { BackupContents } from '../../../../src/backup/contents/backup-contents.js';
import { RestorePart } from '../../../../src/backup/contents/restore-part.js';
import { DirectoryStore } from '../../../../src/backup/history/directory-store.js';
import { History, type Target } from '../../../../src/backup/history/history.js';
import { withLocalBackup } from '../../../../src/backup/history/read-restore-point.js';
import { manifestName, partsOf, type RestorePoint } from '../../../../src/backup/history/restore-point.js';
import type { LocalBackup } from '../../../../src/backup/local-backup.js';
import { backUp } from '../../../../src/backup/take/back-up.js';
import { damageIn } from '../../../../src/backup/verify-backup.js';
import { KeyWriter } from '../../../../src/migrate/target/key-writer.js';
import { ObjectStoreError } from '../../../../src/ports/object-store.js';
import { CliError } from '../../../../src/terminal/cli-error.js';
import { memoryScratchFile } from '../../support/memory-store.js';
import { errorText } from '../checks/broken-promise.js';
import { contentOf } from '../checks/history.js';
import type { Begun, WorkloadContext } from '../run/workload.js';
import type { SimRandom } from '../world/sim-random.js';
import type { SimPorts } from '../world/sim-world.js';
import { BackupBucket } from './backup-bucket.js';
import { BackupSchedule } from './backup-schedule.js';
import { RestoredCollections } from './collections/restored-collections.js';
import { libraryClient } from './connections.js';
import { RestoreActor } from './restore-actor.js';
import { isFillerKey } from './tenancy.js';

const DIRECTORY = 'backup';
const RUNS_AT_ONCE = 4;
const TIMEOUT_MS = 1000;
const INDEX_BYTES: number = 64 * 1024;
/** Error codes that faults, reconfigurations and a second run explain. */
const ORDINARY: readonly string[] = ['nodes-missing', 'owners-changed', 'backup-overtaken', 'no-restore-point'];

/**
 * Takes backups over and over, while clients write and nodes die: into a directory, or several at once into a bucket that
 * keeps few restore points. Each successful backup is checked at once: it is undamaged, and each key counts as a quorum
 * read that lasted as long as the backup. Its collections are whole. The same holds after damage to some of its objects,
 * unless a restore says that writes may be lost.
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
  /** Takes turns with the backups into a directory. */
  readonly #schedule: BackupSchedule | undefined;
  #restores: RestoreActor | undefined;
  #running = 0;
  #runs = 0;

  constructor(context: WorkloadContext, intervalMs: number) {
    this.#context = context;
    this.#intervalMs = intervalMs;
    this.#random = context.world.random.fork('backups');
    this.#ports = context.world.createPorts('backup', true);
    const pause = (ms: number): Promise<void> => new Promise((resolve) => this.#ports.timers.start(ms, resolve));
    const onBroken = (text: string): void => context.broken.add(text);
    const bucket = new BackupBucket(this.#random, pause, onBroken);
    if (this.#random.chance(0.5)) this.#bucket = bucket;
    else this.#schedule = new BackupSchedule(bucket, this.#random, onBroken);
  }

  /** Takes backups until the virtual time `untilMs`. */
  run(untilMs: number): void {
    const { world } = this.#context;
    if (this.#restores === undefined) {
      this.#restores = new RestoreActor(this.#context, untilMs);
      void this.#restores.run();
    }
    const atMs = world.nowMs + this.#intervalMs * this.#random.between(0.5, 1.5);
    if (atMs > untilMs) return;
    world.at(atMs, () => {
      this.#take();
      this.run(untilMs);
    });
  }

  unanswered(): string[] {
    return this.#running > 0 || this.#restores?.isRunning ? ['a backup or restore did not end'] : [];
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
    const shared = {
      nowMs: () => clock.wallMs(),
      onProgress: () => {},
      onWarning: () => {},
      run: `${++this.#runs}`,
      openSpool: memoryScratchFile,
    };
    if (this.#schedule !== undefined && this.taken > 0 && this.#random.chance(0.6))
      return this.#schedule.next((run) => backUp({ ...shared, ...run, client, timeoutMs: TIMEOUT_MS }));
    const directory: Target = { name: DIRECTORY, store: new DirectoryStore(disk), disk };
    const { manifest, bytes, freshBytes } = await backUp({
      ...shared,
      client,
      target: this.#bucket?.target(true) ?? directory,
      keep: { count: this.#bucket === undefined ? 1 : 1 + this.#random.below(2) },
      isAlone: this.#bucket === undefined,
      timeoutMs: TIMEOUT_MS,
    });
    this.taken++;
    journal.note(undefined, () => `a backup of ${bytes} bytes, ${freshBytes} of them fresh, is done`);
    const history = await History.require(this.#bucket?.target(false) ?? directory);
    const point = await history.choose({ id: manifest.id });
    await withLocalBackup(history, point, shared, (backup) => {
      for (const { file, offset, reason } of damageIn(backup.manifest))
        this.#context.broken.add(`a backup is damaged: ${file} at ${offset}: ${reason}`);
      return this.#judge(client, backup, begun);
    });
    const damaged = await History.require(this.#withDamage(history.target, point));
    await withLocalBackup(damaged, await damaged.choose({ id: point.id }), shared, (backup) =>
      this.#judge(client, backup, begun),
    );
  }

  /** The target as it would be with one or two objects changed or lost, and without the first copy of the manifest. */
  #withDamage({ name, store }: Target, point: RestorePoint): Target {
    const random = this.#random;
    const objects = Array.from({ length: 1 + random.below(2) }, () => random.pick(partsOf(point)).object);
    const read = async (object: string): Promise<Uint8Array | undefined> => {
      const bytes = object === manifestName(point.id) ? undefined : await store.read(object);
      if (bytes === undefined || !objects.includes(object)) return bytes;
      const at = random.below(bytes.length);
      return random.pick([undefined, bytes.subarray(0, at), bytes.with(at, bytes[at] ^ 1)]);
    };
    const [list, write, create, remove] = [
      store.list.bind(store),
      store.write.bind(store),
      store.create.bind(store),
      store.remove.bind(store),
    ];
    return { name, store: { read, list, write, create, remove } };
  }

  async #judge(client: Client, backup: LocalBackup, begun: Begun): Promise<void> {
    const { broken, options, workload } = this.#context;
    const nowMs = (): number => this.#ports.clock.wallMs();
    // The other databases are those of `RestoreActor`.
    const contents = new BackupContents(backup, {
      part: new RestorePart({ database: 0 }),
      indexBytesMax: INDEX_BYTES,
      nowMs,
    });
    if (contents.logs.damage?.lossIn(0) !== undefined) return;
    for (const key of contents.torn) broken.add('a backup lacks a page of it', `${Buffer.from(key)}`);
    const restored = new Map<string, string>();
    const collections = new RestoredCollections();
    const writer = new KeyWriter({
      client: collector(client, restored, collections),
      keepsExisting: false,
      nowMs,
      timeoutMs: TIMEOUT_MS,
    });
    for (const entry of contents.entries()) await writer.add(entry);
    await writer.finish();
    workload.collections?.judgeBackup(collections.contents, new Set(restored.keys()), begun.ms);
    const written = new Set([...options.keys, ...(workload.collections?.keys ?? [])]);
    for (const key of [...restored.keys(), ...collections.contents.keys()]) {
      if (!written.has(key) && !isFillerKey(key)) broken.add('a backup has it although nobody wrote it', key);
    }
    for (const key of options.keys) {
      workload.answerRead(key, begun, true, undefined, contentOf(restored.get(key)), false, true);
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
  const methods = {
    topology: { value: client.topology },
    set: { value: set },
    setMany: { value: setMany },
    relayCommands: { value: relayCommands },
  };
  return Object.create(client, methods) as Client;
}
