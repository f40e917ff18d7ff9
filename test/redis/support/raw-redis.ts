import { connect, type NetConnectOpts, type Socket } from 'node:net';

/** The words of a command, as Latin-1 text. */
export type Words = readonly string[];

const LINE_END = '\r\n';
const COUNTED = '*~>%|';
const BULKS = '$=!';

/** A connection that speaks the Redis protocol and keeps each reply as raw bytes. */
export class RawRedis {
  /** Resolves when the connection has closed. */
  readonly closed: Promise<unknown>;
  readonly #socket: Socket;
  #received = '';
  #replies: string[] = [];
  #onReplies: () => void = () => {};

  private constructor(socket: Socket) {
    this.#socket = socket;
    this.closed = new Promise((resolve) => socket.once('close', resolve));
    socket.setEncoding('latin1');
    socket.setNoDelay();
    socket.on('data', (text: string) => {
      this.#received += text;
      let at = 0;
      for (let end = endOfReply(this.#received, at); end !== -1; end = endOfReply(this.#received, at)) {
        this.#replies.push(this.#received.slice(at, end));
        at = end;
      }
      this.#received = this.#received.slice(at);
      this.#onReplies();
    });
  }

  static connect(to: NetConnectOpts): Promise<RawRedis> {
    return new Promise((resolve, reject) => {
      const socket = connect(to, () => resolve(new RawRedis(socket)));
      socket.once('error', reject);
    });
  }

  /** Pipelines the commands, and resolves with their replies. */
  send(commands: readonly Words[]): Promise<readonly string[]> {
    this.#socket.write(commands.map(encoded).join(''), 'latin1');
    return this.receive(commands.length);
  }

  /** Sends each command once the one before it is answered. */
  async sendInTurn(commands: readonly Words[]): Promise<readonly string[]> {
    const replies: string[] = [];
    for (const command of commands) replies.push(...(await this.send([command])));
    return replies;
  }

  /** Resolves with the next replies or messages. */
  receive(count: number): Promise<readonly string[]> {
    return new Promise((resolve, reject) => {
      const closed = (): void => reject(new Error('the connection was closed'));
      this.#onReplies = () => {
        if (this.#replies.length < count) return;
        this.#socket.off('close', closed);
        this.#onReplies = () => {};
        resolve(this.#replies.splice(0, count));
      };
      this.#socket.once('close', closed);
      this.#onReplies();
      if (this.#socket.closed) closed();
    });
  }

  /** Stops reading, as a client that hangs. */
  pause(): void {
    this.#socket.pause();
  }

  close(): void {
    this.#socket.destroy();
  }
}

export function encoded(words: Words): string {
  return `*${words.length}${LINE_END}${words.map((word) => `$${word.length}${LINE_END}${word}${LINE_END}`).join('')}`;
}

/** The offset after the reply that begins at `start`; -1 if it is incomplete. */
export function endOfReply(text: string, start: number): number {
  const line = text.indexOf(LINE_END, start);
  if (line === -1) return -1;
  const type = text[start];
  const length = Number(text.slice(start + 1, line));
  const next = line + LINE_END.length;
  if (BULKS.includes(type)) {
    const end = length < 0 ? next : next + length + LINE_END.length;
    return end <= text.length ? end : -1;
  }
  let at = next;
  const items = !COUNTED.includes(type) || length < 0 ? 0 : type === '%' || type === '|' ? 2 * length : length;
  for (let item = 0; item < items && at !== -1; item++) at = endOfReply(text, at);
  return at;
}

/** The elements of an array, set or map reply. */
export function partsOf(reply: string): readonly string[] {
  if (!COUNTED.includes(reply[0])) return [];
  const parts: string[] = [];
  for (let at = reply.indexOf(LINE_END) + LINE_END.length; at < reply.length;) {
    const end = endOfReply(reply, at);
    if (end === -1) throw new Error('a reply is cut short');
    parts.push(reply.slice(at, end));
    at = end;
  }
  return parts;
}
