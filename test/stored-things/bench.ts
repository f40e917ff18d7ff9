import { isDeepStrictEqual } from 'node:util';
import { SegmentRecords } from '../../src/backup/contents/segment-records.js';
import type { RestorePoint, SegmentPart } from '../../src/backup/history/restore-point.js';
import type { Disk } from '../../src/ports/disk.js';
import { Applications, type WithUrls } from '../../src/provisioning/applications.js';
import { BackupStage } from '../backup/backup-stage.js';
import { operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import type { Site, Thing } from './things.js';
import { PREFIX, type State } from './tools.js';

export interface Row {
  readonly title: string;
  readonly thing: Thing;
  /** As its application knows it. */
  readonly name: string;
  /** What its `read` gives in each state. */
  readonly seen: Partial<Record<State, unknown>>;
}

export function rowsOf(things: readonly (readonly [title: string, thing: Thing])[]): Row[] {
  return things.map(([title, thing], at) => ({ title, thing, name: PREFIX + at, seen: {} }));
}

/** These commands run with the URL of the application, if they name it. */
const OF_APPLICATION = /^(export|import|compare|delete) .*--app shop/;
/** A time that no test reaches. */
const LATER_MS = Date.UTC(2030, 0);

type Output = (data: string | Uint8Array) => void;

/** A simulated cluster with some rows in the application `shop`. Its neighbour `blog` has a key with the name of one in each store. */
export class Bench {
  readonly rows: readonly Row[];
  /** A command for the whole cluster would count the neighbour's keys, so the rows of no application have none beside them. */
  readonly neighbourKeys: number;
  readonly #stage: BackupStage;
  readonly #operator: Applications;
  readonly #directories: Map<string, Disk> = new Map();
  /** The exports of the intact rows by their options, and the one that the next command reads. */
  readonly #exports: Map<string, Uint8Array> = new Map();
  #file: Uint8Array = new Uint8Array(0);
  #access: WithUrls | undefined;
  /** The first database of each application. */
  #firsts: Record<string, number> = {};
  #knowsDatabases = false;
  /** Undefined for a row that a tool has left in no known state. */
  readonly #states: Map<Row, State | undefined>;

  constructor(rows: readonly Row[], seed = 1) {
    this.rows = rows;
    this.neighbourKeys = rows[0].thing.store === 'cluster' ? 0 : 2;
    this.#stage = new BackupStage(seed, { awaits: true, partitions: 1 });
    this.#operator = new Applications(operatorOptions(this.#stage.cluster, this.#stage.ports, 10_000));
    this.#states = new Map(rows.map((row) => [row, 'lost']));
  }

  /** Fills in what each row looks like. The directory B then has the rows in restore point 1, and not in restore point 2. */
  async prepare(): Promise<void> {
    await this.#createApplications();
    for (const state of ['intact', 'lost', 'changed', 'merged'] as const) {
      await this.bring(state);
      for (const row of this.rows) row.seen[state] = await this.#run(row, 'read');
      if (state === 'intact' || state === 'lost') await this.#must('backup --to B');
    }
  }

  async #createApplications(): Promise<void> {
    const stage = this.#stage;
    for (const name of ['blog', 'shop'])
      this.#access = await stage.settle(this.#operator.create(name, { memory: '8MiB', databases: 2 }));
    await this.findMovedDatabases();
    if (this.neighbourKeys === 0) return;
    await stage.settle(stage.db.set(`blog:${this.rows[0].name}`, 'of blog'));
    await stage.run(this.#firsts.blog, 'set', this.rows[0].name, 'of blog');
  }

  /** An application that is created or restored anew may get other databases than it had. */
  async findMovedDatabases(): Promise<void> {
    if (this.#knowsDatabases) return;
    this.#knowsDatabases = true;
    const { newest } = await this.#stage.settle(this.#operator.registry.read());
    this.#firsts = { ...this.#firsts, ...Object.fromEntries(newest.all.map(({ name, first }) => [name, first])) };
  }

  /** The same rows and directory B, beside a cluster that has nothing. */
  inEmptyCluster(): Bench {
    const bench = new Bench(this.rows, 2);
    const [from, to] = [this.#directory('B'), bench.#directory('B')];
    to.replace('BACKUP.json', from.read('BACKUP.json'));
    for (const folder of ['points', 'data']) {
      to.makeDirectory(folder);
      for (const file of from.list(folder)) to.replace(`${folder}/${file}`, from.read(`${folder}/${file}`));
    }
    return bench;
  }

  #run({ thing, name }: Row, step: 'write' | 'change' | 'erase' | 'read', isCopy = false): Promise<unknown> {
    const site: Site = {
      db: this.#stage.db,
      name: thing.store === 'main' ? `shop:${isCopy ? 'copy' : name}` : name,
      database: this.#firsts.shop + Number(isCopy),
      laterMs: LATER_MS,
    };
    return this.#stage.settle(thing[step](site));
  }

  async bring(state: State): Promise<void> {
    for (const row of this.rows) {
      const held = this.#states.get(row);
      if (held === state) continue;
      const isChanged = state === 'changed' || state === 'merged';
      if (held !== 'lost' && !(held === 'intact' && isChanged)) await this.#run(row, 'erase');
      if (state !== 'lost' && held !== 'intact') await this.#run(row, 'write');
      if (isChanged) await this.#run(row, 'change');
      if (state === 'merged' && row.thing.counts.spaces) await this.#run(row, 'write');
      this.#states.set(row, state);
    }
  }

  async isIn(row: Row, state: State): Promise<boolean> {
    const isSo = isDeepStrictEqual(await this.#run(row, 'read'), row.seen[state]);
    this.#states.set(row, isSo ? state : undefined);
    return isSo;
  }

  /** Whether the copy that a tool has made of a row is intact. It erases that copy. */
  async hasCopy(row: Row): Promise<boolean> {
    const seen = await this.#run(row, 'read', true);
    await this.#run(row, 'erase', true);
    return isDeepStrictEqual(seen, row.thing.copied?.(row.seen.intact) ?? row.seen.intact);
  }

  async hasNeighbour(): Promise<boolean> {
    const [stage, { name }] = [this.#stage, this.rows[0]];
    if (this.neighbourKeys === 0) return true;
    const values = await stage.settle(
      Promise.all([stage.db.get(`blog:${name}`), stage.call(this.#firsts.blog, 'get', name)]),
    );
    return values.every((value) => value === 'of blog');
  }

  /** Makes an export of the intact rows the file that commands read. */
  async export(options: string): Promise<void> {
    if (!this.#exports.has(options)) {
      await this.bring('intact');
      const chunks: Uint8Array[] = [];
      const app = this.rows[0].thing.store === 'cluster' ? '' : ' --app shop';
      await this.#must(`export${app} ${options}`.trim(), (chunk) => void chunks.push(Buffer.from(chunk)));
      this.#exports.set(options, Buffer.concat(chunks));
    }
    this.#file = this.#exports.get(options) as Uint8Array;
  }

  memdb(words: string, writeOutput?: Output): Promise<{ code: number; text: string }> {
    const file = this.#file;
    const io = {
      openDirectory: (name: string) => this.#directory(name),
      isFile: () => true,
      async *readChunks() {
        yield file;
      },
      ...(writeOutput && { writeOutput }),
    };
    return this.#stage.memdb(words, io, OF_APPLICATION.test(words) ? this.#access : undefined);
  }

  async #must(words: string, writeOutput?: Output): Promise<void> {
    const { code, text } = await this.memdb(words, writeOutput);
    if (code !== 0) throw new Error(`memdb ${words} exits with ${code}: ${text}`);
  }

  #directory(name: string): Disk {
    return this.#directories.getOrInsertComputed(name, () => this.#stage.world.createPorts(name).disk);
  }

  /** Waits until the cluster has forgotten `shop`. */
  async endRemoval(): Promise<void> {
    await this.#stage.settle(this.#operator.registry.until(({ newest }) => newest.all.length === 1, 120_000));
    this.#knowsDatabases = false;
  }

  isOnDisk(text: string): boolean {
    const { disk } = this.#stage.cluster.ports('n1');
    return disk.list('log').some((file) => Buffer.from(disk.read(`log/${file}`)).includes(text));
  }

  /** Writes each row and deletes it. Returns the records that a backup has after each of those steps. */
  async records(): Promise<Iterable<SegmentRecords>> {
    await this.#createApplications();
    const segments: RestorePoint['nodes'][0]['segments'][0][] = [];
    for (const state of ['intact', 'lost'] as const) {
      await this.bring(state);
      segments.push(...(await this.#stage.backup()).manifest.nodes[0].segments);
    }
    const read = ({ object }: SegmentPart) => this.#stage.bucket.objects.get(object) as Uint8Array;
    function* all(): Generator<SegmentRecords, void> {
      for (const { parts, generation } of segments) {
        const cursor = new SegmentRecords(Buffer.concat(parts.map(read)), generation, false, 0);
        while (cursor.next()) yield cursor;
      }
    }
    return all();
  }
}
