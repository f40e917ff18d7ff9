import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

/** Where the clients of a burst connect. */
export interface Doors {
  readonly ports: readonly number[];
  /** Without one the servers are Valkey's, and each pipeline waits for a replica's disk. */
  readonly password: string | undefined;
}

export interface BurstLoad {
  readonly database: number;
  readonly connections: number;
  readonly depth: number;
  /** The pieces of the command with this number. */
  readonly command: (number: number) => readonly (string | Buffer)[];
}

const READ_BUFFER = Buffer.allocUnsafe(256 * 1024);

export function encoded(...words: readonly (string | Buffer)[]): (string | Buffer)[] {
  const pieces: (string | Buffer)[] = [];
  let text = `*${words.length}\r\n`;
  for (const word of words) {
    text += `$${word.length}\r\n`;
    if (typeof word === 'string') text += `${word}\r\n`;
    else {
      pieces.push(text, word);
      text = '\r\n';
    }
  }
  return [...pieces, text];
}

/** Sends a pipeline, and counts its replies without keeping them. */
export class CountingConnection {
  readonly #socket: Socket;
  readonly #onError: (text: string) => void;
  #awaited = 0;
  #skipped = 0;
  #line = '';
  #done: () => void = () => {};

  private constructor(port: number, onError: (text: string) => void) {
    const onread = { buffer: READ_BUFFER, callback: (count: number) => this.#onData(READ_BUFFER.subarray(0, count)) };
    this.#onError = onError;
    this.#socket = connect({ port, host: '127.0.0.1', noDelay: true, onread }).on('error', () => {});
    this.#socket.on('close', () => {
      if (this.#awaited !== 0) onError('closed');
      this.#done();
    });
  }

  static async open(
    { ports, password }: Doors,
    index: number,
    database: number,
    onError: (text: string) => void,
  ): Promise<CountingConnection> {
    const connection = new CountingConnection(ports[index % ports.length], onError);
    await once(connection.#socket, 'connect');
    await connection.send([
      password === undefined ? encoded('PING') : encoded('AUTH', password),
      encoded('SELECT', `${database}`),
    ]);
    return connection;
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  send(commands: readonly (readonly (string | Buffer)[])[]): Promise<void> {
    const pieces = commands.flat();
    this.#awaited = commands.length;
    this.#socket.cork();
    for (const piece of pieces.length === commands.length ? [pieces.join('')] : pieces) this.#socket.write(piece);
    this.#socket.uncork();
    return new Promise((resolve) => {
      this.#done = resolve;
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #onData(bytes: Buffer): boolean {
    for (let at = 0; at < bytes.length;) {
      if (this.#skipped !== 0) {
        const count = Math.min(this.#skipped, bytes.length - at);
        at += count;
        this.#skipped -= count;
        if (this.#skipped === 0) this.#awaited--;
        continue;
      }
      const end = bytes.indexOf(10, at);
      this.#line += bytes.toString('latin1', at, end === -1 ? bytes.length : end);
      if (end === -1) break;
      at = end + 1;
      this.#onLine(this.#line);
      this.#line = '';
    }
    if (this.#awaited === 0) this.#done();
    return true;
  }

  #onLine(line: string): void {
    if (line[0] === '-') this.#onError(line.slice(1, 70));
    const length = line[0] === '$' || line[0] === '*' ? Number(line.slice(1)) : -1;
    if (line[0] === '$' && length >= 0) this.#skipped = length + 2;
    else this.#awaited += Math.max(0, length) - 1;
  }
}

/** What follows a pipeline so that it is as durable as in MemDB. */
export function durableEnding({ password }: Doors): (string | Buffer)[][] {
  return password === undefined ? [encoded('WAITAOF', '1', '1', '0')] : [];
}

/** Many connections that each send their next pipeline as soon as the last is answered. */
export class Burst {
  answered = 0;
  /** By their text. */
  readonly errors: Map<string, number> = new Map();
  readonly #doors: Doors;
  readonly #load: BurstLoad;
  readonly #connections: CountingConnection[] = [];
  #sent = 0;

  private constructor(doors: Doors, load: BurstLoad) {
    this.#doors = doors;
    this.#load = load;
  }

  static async connect(doors: Doors, load: BurstLoad): Promise<Burst> {
    const burst = new Burst(doors, load);
    const all = burst.#connections;
    const onError = (text: string): void => void burst.errors.set(text, (burst.errors.get(text) ?? 0) + 1);
    while (all.length < load.connections) {
      const length = Math.min(100, load.connections - all.length);
      all.push(
        ...(await Promise.all(
          Array.from({ length }, (_, at) => CountingConnection.open(doors, all.length + at, load.database, onError)),
        )),
      );
    }
    return burst;
  }

  get errorText(): string {
    return [...this.errors].map(([text, count]) => `${count} × ${text}`).join('; ') || '0';
  }

  /** Sends until `isOver`, awaits the last replies, and closes. */
  async run(isOver: (sent: number) => boolean): Promise<void> {
    const { depth, command } = this.#load;
    const ending = durableEnding(this.#doors);
    await Promise.all(
      this.#connections.map(async (connection) => {
        while (connection.isOpen && !isOver(this.#sent)) {
          await connection.send([...Array.from({ length: depth }, () => command(this.#sent++)), ...ending]);
          this.answered += depth;
        }
        connection.close();
      }),
    );
  }
}
