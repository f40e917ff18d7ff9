import { type Client, MemDbError } from '@memdb/client';
import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';
import { libraryClient } from '../connections.js';
import type { RedisConnection } from '../redis-connection.js';

const DATABASE = 26;
const REGISTERS = 4;
/** A register is absent whenever its count of writes is a multiple of this. */
const DELETED_EVERY = 3;
const WRITE = `local count = redis.call('INCR', KEYS[1] .. ':count')
if count % ${DELETED_EVERY} == 0 then redis.call('DEL', KEYS[1]) else redis.call('SET', KEYS[1], count) end
return count`;
/** It has a thread list the keys. */
const LONG_SCAN = `for n = 1, 3e5 do end return redis.call('SCAN', ARGV[1], 'COUNT', ARGV[2])`;
const SCAN_PAGES_MAX = 2000;
const RANGE_PAGES_MAX = 40;

interface Register {
  readonly key: string;
  begun: number;
  /** The highest count that a reply has shown. */
  shown: number;
}

/**
 * Readers of an atomic database whose keys come and go. No read shows less than a reply before it has, and a scan meets each key
 * that was there when it began, whatever becomes of the buckets and the proposer meanwhile. So does a range.
 */
export class ReadKeys extends Incidents {
  readonly #registers: Register[] = Array.from({ length: REGISTERS }, (_, at) => ({
    key: `register${at}`,
    begun: 0,
    shown: 0,
  }));
  /** The keys that were stored, and are never deleted. */
  readonly #lasting: string[] = [];
  /** The passing keys that were stored, and that no deletion is known to have removed. */
  readonly #passing: Set<string> = new Set();
  readonly #db: Client;
  #names = 0;
  #ranges = 0;
  #reads = 0;
  #scans = 0;
  #isScanning = false;

  constructor(context: WorkloadContext) {
    super(context, 'reads', 0.3);
    this.useDatabase(DATABASE);
    const ports = context.world.createPorts('reads.client', true);
    this.#db = libraryClient(context.cluster, ports, { timeoutMs: 1000, connectTimeoutMs: 600_000 });
  }

  get activity(): Record<string, number> {
    return { atomic_reads_judged: this.#reads, atomic_scans_judged: this.#scans, atomic_ranges_judged: this.#ranges };
  }

  protected async stage(): Promise<void> {
    if (!this.#isScanning && this.random.chance(0.1)) return this.#scan();
    if (this.random.chance(0.1)) return this.#range(1000);
    const connection = await this.connect(this.random, DATABASE);
    const isWriter = this.random.chance(0.4);
    for (let left = 8; left > 0 && connection.isReady; left--) {
      const register = this.random.pick(this.#registers);
      if (!isWriter) await this.#read(connection, register);
      else if (left % 2 === 0) await this.#write(connection, register);
      else await this.#churn(connection);
      await this.pause(this.random.pick([0, 2, 30]));
    }
    connection.close();
  }

  async #write(connection: RedisConnection, register: Register): Promise<void> {
    const { shown, key } = register;
    register.begun++;
    const answer = await this.ask(connection, ['EVAL', WRITE, '1', key]);
    if (typeof answer === 'object') this.#judge(register, Number(answer.value), shown + 1, 'a write');
  }

  async #read(connection: RedisConnection, register: Register): Promise<void> {
    const { shown, key } = register;
    const answer = await this.ask(connection, ['GET', key]);
    if (typeof answer !== 'object') return;
    this.#reads++;
    const count = answer.value === null ? DELETED_EVERY * Math.ceil(shown / DELETED_EVERY) : Number(answer.value);
    this.#judge(register, count, shown, 'a read');
  }

  #judge(register: Register, count: number, least: number, what: string): void {
    const { key, begun } = register;
    if (count >= least && count <= begun) register.shown = Math.max(register.shown, count);
    else this.context.broken.add(`${what} has shown the count ${count}, and not ${least} to ${begun}`, key);
  }

  /** Makes buckets split, fill with dead records, and empty. */
  async #churn(connection: RedisConnection): Promise<void> {
    const number = this.#names++;
    const [lasting, value] = [`lasting${number}`, `v~${this.random.pick([10, 100, 700])}`];
    const passing = (age: number): string[] => [0, 1, 2].map((at) => `passing${number - age}.${at}`);
    const answer = await this.ask(connection, ['MSET', lasting, value, ...passing(0).flatMap((key) => [key, value])]);
    if (typeof answer === 'object' && answer.value === 'OK') {
      this.#lasting.push(lasting);
      for (const name of passing(0)) this.#passing.add(name);
    }
    if (typeof (await this.ask(connection, ['DEL', ...passing(10)])) === 'object')
      for (const name of passing(10)) this.#passing.delete(name);
  }

  /** No key is stored twice. So one that was there before a range, and is after it, must be in it. */
  async #range(timeoutMs: number): Promise<void> {
    const missing = new Set([...this.#lasting, ...this.#passing]);
    const range = this.#db.database(DATABASE).range({ values: false, timeoutMs });
    try {
      for (let pages = 0; pages < RANGE_PAGES_MAX && range.cursor !== undefined; pages++)
        for (const { key } of (await range.nextPage())?.rows ?? []) missing.delete(key);
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
    }
    if (range.cursor !== undefined) return;
    const answer = missing.size === 0 ? { value: 0 } : await this.askAny(['EXISTS', ...missing], DATABASE);
    if (typeof answer !== 'object') return;
    this.#ranges++;
    if (answer.value !== 0) this.context.broken.add(`a range has missed ${answer.value} of ${[...missing]}`, 'range');
  }

  async #scan(): Promise<void> {
    this.#isScanning = true;
    const missing = new Set(this.#lasting);
    const count = `${this.random.pick([3, 10, 40])}`;
    let [cursor, failures] = ['0', 0];
    for (let pages = 0; failures < 20; pages++) {
      const words = this.random.chance(0.1)
        ? ['EVAL_RO', LONG_SCAN, '0', cursor, count]
        : ['SCAN', cursor, 'COUNT', count];
      const answer = await this.askAny(words, DATABASE);
      if (typeof answer !== 'object' || !Array.isArray(answer.value)) {
        failures++;
        await this.pause(20);
        continue;
      }
      const [next, names] = answer.value as [string, string[]];
      for (const name of names) missing.delete(name);
      cursor = next;
      if (cursor !== '0' && pages < SCAN_PAGES_MAX) continue;
      this.#scans++;
      if (cursor !== '0') this.context.broken.add('a scan does not end', cursor);
      else for (const name of missing) this.context.broken.add('a scan has missed it', name);
      break;
    }
    this.#isScanning = false;
  }

  async judge(): Promise<void> {
    // Across zones, a scan in small pages takes seconds. The deadline of the judgement still bounds it.
    while (this.#isScanning) await this.pause(100);
    await this.#range(20_000);
    const connection = await this.connect(this.random, DATABASE);
    for (const register of this.#registers) await this.#read(connection, register);
    const size = await this.ask(connection, ['DBSIZE']);
    connection.close();
    const names = await this.readAtEnd(['KEYS', '*'], DATABASE);
    if (typeof size !== 'object' || size.value !== new Set(names).size || size.value !== names.length)
      this.context.broken.add(`DBSIZE is ${JSON.stringify(size)}, and KEYS lists ${names.length}`, 'DBSIZE');
    for (const name of this.#lasting) if (!names.includes(name)) this.context.broken.add('it was lost', name);
  }
}
