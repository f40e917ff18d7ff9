import type { Socket } from 'node:net';

/** A connection that one process accepted and hands to another. Code outside the platform only passes it on. */
export type HandedSocket = Socket;

/** The IPC channel between parent and child: `process` at one end, a `ChildProcess` at the other. */
export interface IpcChannel {
  readonly connected: boolean;
  send?(
    message: object,
    socket: Socket | undefined,
    options: { keepOpen: boolean },
    sent: (error: Error | null) => void,
  ): boolean;
  on(event: 'message', listener: (message: unknown, socket: unknown) => void): unknown;
  /** A child that dies while a socket is being sent to it emits only `close`. */
  once(event: 'disconnect' | 'close', listener: () => void): unknown;
}

/** Functions of one argument, by name. A connection may come along. */
type Served<Functions> = { readonly [Name in keyof Functions]: (argument: never, socket: Socket) => unknown };

type Message =
  | { readonly id: number; readonly name: string; readonly argument: unknown }
  | { readonly id: number; readonly name?: undefined; readonly result: unknown };

/** Remote calls in both directions between a parent and a child process, over their IPC channel. */
export class RemoteCalls<Remote extends Served<Remote>> {
  readonly #channel: IpcChannel;
  readonly #waiting: Map<number, (result: never) => void> = new Map();
  #lastId = 0;

  /** A function of `handlers` that throws ends this process, as any other bug does. */
  constructor(channel: IpcChannel, handlers: object) {
    this.#channel = channel;
    channel.on('message', async (received, socket) => {
      const message = received as Message;
      if (message.name === undefined) {
        this.#settle(message.id, message.result);
        return;
      }
      const served = handlers as Record<string, (argument: unknown, socket: unknown) => unknown>;
      this.#send({ id: message.id, result: await served[message.name](message.argument, socket) });
    });
    const onGone = (): void => {
      for (const id of this.#waiting.keys()) this.#settle(id, undefined);
    };
    channel.once('disconnect', onGone);
    channel.once('close', onGone);
  }

  /** Resolves with the result, or undefined if the other process is gone. That process takes over `socket`. */
  call<Name extends keyof Remote & string>(
    name: Name,
    argument: Parameters<Remote[Name]>[0],
    socket?: Socket,
  ): Promise<Awaited<ReturnType<Remote[Name]>> | undefined> {
    const id = ++this.#lastId;
    return new Promise((resolve) => {
      this.#waiting.set(id, (result) => {
        // Closes the descriptor of this process. The connection ends only if the other one has none.
        socket?.destroy();
        resolve(result);
      });
      this.#send({ id, name, argument }, socket, () => this.#settle(id, undefined));
    });
  }

  #send(message: Message, socket?: Socket, failed: () => void = () => {}): void {
    if (!this.#channel.connected) failed();
    else this.#channel.send?.(message, socket, { keepOpen: true }, (error) => error && failed());
  }

  #settle(id: number, result: unknown): void {
    this.#waiting.get(id)?.(result as never);
    this.#waiting.delete(id);
  }
}
