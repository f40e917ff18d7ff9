import { byteText, RespParser, textBytes } from '@memdb/protocol';
import { listOf, textOf } from '../../../../src/migrate/replies.js';
import type { Connection, ConnectionHandler } from '../../../../src/ports/transport.js';
import { VERSION_REDIS_7 } from '../../../../src/rdb/format.js';
import { writePayload } from '../../../../src/rdb/payload.js';
import { RdbWriter } from '../../../../src/rdb/writer.js';
import type { SourceReply } from './sim-primary-data.js';
import { SourceData, writableOf } from './sim-primary-data.js';
import type { SimRandom } from './sim-random.js';
import type { SimPorts, SimWorld } from './sim-world.js';

export const SOURCE_PORT = 6379;
const HOSTS = ['redis-a', 'redis-b'] as const;
const MARK = '5e0c7a1d9b3f48266af1c0d3e7b59a8412f6c0de';

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const array = (items: readonly string[]): string => `*${items.length}\r\n${items.join('')}`;
const encoded = (words: readonly string[]): string => array(words.map(bulk));

function respOf(reply: SourceReply): string {
  if (reply instanceof Error) return `-${reply.message}\r\n`;
  if (typeof reply === 'object') return reply === null ? '$-1\r\n' : array(reply.map(respOf));
  return typeof reply === 'number' ? `:${reply}\r\n` : bulk(reply);
}

interface Replica {
  readonly connection: Connection;
  /** The offset up to which it was sent the stream. */
  sent: number;
  /** After a snapshot that ends with a mark, the stream waits for an acknowledgement. */
  isOnline: boolean;
}

/**
 * A Redis primary on one of two machines, as its replicas see it: `PSYNC` with a backlog, and the commands by which a
 * follower reads single keys. The other machine stands for its replica, which takes over in a fail-over.
 */
export class SimPrimary {
  data: SourceData = new SourceData();
  host: (typeof HOSTS)[number] = HOSTS[0];
  /** Otherwise it is like a managed service: it refuses `PSYNC` and `CONFIG`, and sends notifications. */
  readonly takesReplicas: boolean;
  readonly #world: SimWorld;
  readonly #subscribers: Set<Connection> = new Set();
  #flushes = 0;
  readonly #random: SimRandom;
  readonly #backlogBytes: number;
  #ports: SimPorts;
  #stream = '';
  #history = 'history-0';
  #earlier = { history: '', offset: 0 };
  #replicas: Set<Replica> = new Set();
  /** The state that the replica on the other machine has reached. */
  #replicated = { data: new SourceData(), offset: 0 };

  constructor(world: SimWorld) {
    this.#world = world;
    this.#random = world.random.fork('primary');
    this.takesReplicas = this.#random.chance(0.6);
    this.#backlogBytes = this.#random.pick([2000, 50_000, 10_000_000]);
    this.#ports = this.#listen();
  }

  get nowMs(): number {
    return Math.floor(this.#ports.clock.wallMs());
  }

  get #other(): (typeof HOSTS)[number] {
    return HOSTS[1 - HOSTS.indexOf(this.host)];
  }

  /** Runs commands as one transaction, after it has deleted the keys that have expired. */
  write(...commands: readonly (readonly string[])[]): void {
    const expired = [...this.data.keys].filter(
      ([, { expiresAtMs = Number.POSITIVE_INFINITY }]) => expiresAtMs < this.nowMs,
    );
    for (const [name] of expired) this.#propagate([['del', name]]);
    this.#propagate(commands);
  }

  #propagate(commands: readonly (readonly string[])[]): void {
    const done = commands.filter((words) => this.data.run(words));
    for (const [name, ...given] of done) {
      this.#flushes += Number(name === 'flushdb');
      for (const key of given.slice(0, name === 'lmove' || name === 'rename' ? 2 : 1))
        for (const subscriber of this.#subscribers)
          write(subscriber, encoded(['pmessage', '', `__keyevent@0__:${name}`, key]));
    }
    this.#stream += (done.length > 1 ? [['multi'], ...done, ['exec']] : done).map(encoded).join('');
    for (const replica of this.#replicas) this.#send(replica);
  }

  /** The replica on the other machine catches up. */
  replicate(): void {
    this.#replicated = { data: this.data.copy(), offset: this.#stream.length };
  }

  /** The machine dies, and its replica goes on without the writes since `replicate`. */
  failOver(): void {
    this.#world.crash(this.host, { machineDown: this.#random.chance(0.3) });
    this.host = this.#other;
    this.data = this.#replicated.data.copy();
    this.#stream = this.#stream.slice(0, this.#replicated.offset);
    this.#earlier = { history: this.#history, offset: this.#stream.length };
    this.#history = `history-${this.#world.nowMs}`;
    this.#replicas = new Set();
    this.#ports = this.#listen();
  }

  /** The process begins anew, without its keys. */
  restartEmpty(): void {
    this.#world.crash(this.host);
    this.data = new SourceData();
    this.#history = `history-${this.#world.nowMs}`;
    this.#earlier = { history: '', offset: 0 };
    this.#replicas = new Set();
    this.#ports = this.#listen();
  }

  #listen(): SimPorts {
    this.#subscribers.clear();
    const ports = this.#world.createPorts(this.host);
    ports.transport.listen(
      { host: this.host, port: SOURCE_PORT },
      (connection) => this.#accept(connection),
      () => {},
    );
    return ports;
  }

  #accept(connection: Connection): ConnectionHandler {
    const parser = new RespParser();
    const replica: Replica = { connection, sent: 0, isOnline: false };
    let queued: string[][] | undefined;
    const answer = (words: string[]): string => {
      if (words[0] === 'psubscribe') this.#subscribers.add(connection);
      if (words[0] === 'psync' && !this.takesReplicas) return '-ERR unknown command\r\n';
      if (words[0] === 'psync') return this.#sync(replica, words[1], Number(words[2]) - 1);
      if (words[0] === 'replconf' && words[1] === 'ack') {
        replica.isOnline = true;
        return '';
      }
      if (words[0] === 'multi') queued = [];
      else if (words[0] === 'exec') {
        const replies = array((queued ?? []).map((one) => this.#read(one)));
        queued = undefined;
        return replies;
      } else if (queued?.push(words) === undefined) return this.#read(words);
      return '+OK\r\n';
    };
    return {
      onData: (bytes, _view, start, end) => {
        parser.push(Buffer.from(bytes.subarray(start, end)));
        for (let words = parser.next(); words !== undefined; words = parser.next())
          write(connection, answer(listOf(words).map(textOf)));
        if (this.#replicas.has(replica)) this.#send(replica);
      },
      onClose: () => {
        this.#replicas.delete(replica);
        this.#subscribers.delete(connection);
      },
    };
  }

  #read(words: readonly string[]): string {
    const [name, key, command] = words;
    const reply = this.data.read(words, this.nowMs);
    if (reply !== undefined) return respOf(reply);
    if (name === 'info' && key === 'commandstats') return bulk(`cmdstat_flushdb:calls=${this.#flushes}\r\n`);
    const found = this.data.keys.get(key);
    if (name === 'dump') return found === undefined ? '$-1\r\n' : bulk(byteText(writePayload(writableOf(found), 0)));
    if (name === 'pexpiretime') return `:${found === undefined ? -2 : (found.expiresAtMs ?? -1)}\r\n`;
    if (name === 'command') return array([array([bulk(command), ':2\r\n', array([]), ':1\r\n', ':1\r\n'])]);
    if (name !== 'info') return '+OK\r\n';
    const ids = `master_replid:${this.#history}\r\nmaster_replid2:${this.#earlier.history}`;
    return bulk(
      `role:master\r\nslave0:ip=${this.#other},port=${SOURCE_PORT}\r\n${ids}\r\nmaster_repl_offset:${this.#stream.length}\r\n`,
    );
  }

  #sync(replica: Replica, history: string, offset: number): string {
    this.#replicas.add(replica);
    const isOwn = history === this.#history || (history === this.#earlier.history && offset <= this.#earlier.offset);
    if (isOwn && offset >= this.#stream.length - this.#backlogBytes) {
      Object.assign(replica, { sent: offset, isOnline: true });
      return `+CONTINUE ${this.#history}\r\n`;
    }
    const writer = new RdbWriter(VERSION_REDIS_7, 0);
    for (const [name, key] of this.data.keys)
      writer.addKey({ database: 0, key: textBytes(name), expiresAtMs: key.expiresAtMs }, writableOf(key));
    const snapshot = byteText(writer.finish());
    Object.assign(replica, { sent: this.#stream.length, isOnline: this.#random.chance(0.5) });
    const framed = replica.isOnline ? `$${snapshot.length}\r\n${snapshot}` : `$EOF:${MARK}\r\n${snapshot}${MARK}`;
    return `\n+FULLRESYNC ${this.#history} ${this.#stream.length}\r\n\n${framed}`;
  }

  #send(replica: Replica): void {
    if (!replica.isOnline) return;
    write(replica.connection, this.#stream.slice(replica.sent));
    replica.sent = this.#stream.length;
  }
}

function write(connection: Connection, text: string): void {
  if (text !== '') connection.write(Uint8Array.from(textBytes(text)), 0, text.length);
}
