import { connect, type Socket } from 'node:net';
import { type CommandTemplate, replyEnd } from './command-template.js';
import { keyText } from './key-space.js';

/** All connections of a process read into it: a read is taken apart before the next one begins. */
const RECEIVED: Buffer = Buffer.allocUnsafeSlow(262_144);
const SHOWN_BYTES = 200;

/** A connection that sends a pipeline of commands, checks every reply, and only then sends the next one. */
export class PipelineConnection {
  /** Called when the whole pipeline was answered. */
  onAnswered: () => void = () => {};
  private readonly socket: Socket;
  private readonly fail: (error: Error) => void;
  private readonly commands: CommandTemplate[] = [];
  private readonly keys: number[] = [];
  private count = 0;
  private answered = 0;
  /** Free for the next pipeline once the last one was answered. */
  private out: Buffer = Buffer.alloc(0);
  private outEnd = 0;
  /** The beginning of a reply that the last read left over. */
  private rest: Buffer | undefined;

  /** `fail` hears of a wrong reply or a lost connection; the connection is closed then. */
  constructor(port: number, fail: (error: Error) => void) {
    this.fail = (error) => {
      this.close();
      fail(error);
    };
    const onread = { buffer: RECEIVED, callback: (bytes: number) => this.onBytes(bytes) };
    this.socket = connect({ port, host: '127.0.0.1', noDelay: true, onread });
    this.socket.on('error', this.fail);
    this.socket.on('close', () => this.fail(new Error('the server closed a connection')));
  }

  /** Adds a command for key number `key` to the next pipeline. Hot path. */
  add(command: CommandTemplate, key: number): void {
    const end = this.outEnd + command.bytes.length;
    if (end > this.out.length) this.out = Buffer.concat([this.out], 2 * end);
    command.write(this.out, this.outEnd, key);
    this.outEnd = end;
    this.commands[this.count] = command;
    this.keys[this.count++] = key;
  }

  send(): void {
    this.socket.write(this.out.subarray(0, this.outEnd));
    this.outEnd = 0;
  }

  close(): void {
    this.socket.removeAllListeners('close');
    this.socket.destroy();
  }

  private onBytes(count: number): boolean {
    const bytes = this.rest === undefined ? RECEIVED : Buffer.concat([this.rest, RECEIVED.subarray(0, count)]);
    const end = count + (this.rest?.length ?? 0);
    let at = 0;
    for (let next = replyEnd(bytes, at, end); next >= 0; next = replyEnd(bytes, at, end)) {
      const index = this.answered++;
      if (index >= this.count || !this.commands[index].accepts(bytes, at, this.keys[index])) {
        this.refuse(index, bytes.toString('latin1', at, Math.min(next, at + SHOWN_BYTES)));
        return false;
      }
      at = next;
    }
    this.rest = at === end ? undefined : Buffer.from(bytes.subarray(at, end));
    if (this.count > 0 && this.answered === this.count) {
      this.count = 0;
      this.answered = 0;
      this.onAnswered();
    }
    return true;
  }

  private refuse(index: number, reply: string): void {
    const asked = index < this.count ? `${this.commands[index].name} (${keyText(this.keys[index])})` : 'no command';
    this.fail(new Error(`${asked} was answered ${JSON.stringify(reply.trimEnd())}`));
  }
}
