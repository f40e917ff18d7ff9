import type { Socket } from 'node:net';

/** A connection that one process accepted and hands to another. Code outside the platform only passes it on. */
export type TransferredSocket = Socket;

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
  /** Listens for the end of the channel. A child that dies while receiving a socket emits only `close`. */
  once(event: 'disconnect' | 'close', listener: () => void): unknown;
}

/** The shape of a table of remote call handlers: each takes one argument, and possibly a transferred socket. */
type RemoteHandlers<Functions> = { readonly [Name in keyof Functions]: (argument: never, socket: Socket) => unknown };

type Message =
  | { readonly id: number; readonly name: string; readonly argument: unknown }
  | { readonly id: number; readonly name?: undefined; readonly result: unknown };

/** Remote calls in both directions between a parent and a child process, over their IPC channel. */
export class RemoteCalls<Remote extends RemoteHandlers<Remote>> {
  readonly #channel: IpcChannel;
  readonly #waiting: Map<number, (result: never) => void> = new Map();
  #lastId = 0;

  /** Serves the other process's calls with the functions in `handlers`. If one throws, this process ends. */
  constructor(channel: IpcChannel, handlers: object) {
    this.#channel = channel;
    channel.on('message', async (received, socket) => {
      const message = received as Message;
      if (message.name === undefined) {
        this.#resolveCall(message.id, message.result);
        return;
      }
      const served = handlers as Record<string, (argument: unknown, socket: unknown) => unknown>;
      this.#send({ id: message.id, result: await served[message.name](message.argument, socket) });
    });
    const onGone = (): void => {
      for (const id of this.#waiting.keys()) this.#resolveCall(id, undefined);
    };
    channel.once('disconnect', onGone);
    channel.once('close', onGone);
  }

  /**
   * Calls the function `name` in the other process, and transfers `socket` to it if given. Resolves with the result, or
   * with undefined if that process is gone.
   */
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
      this.#send({ id, name, argument }, socket, () => this.#resolveCall(id, undefined));
    });
  }

  #send(message: Message, socket?: Socket, failed: () => void = () => {}): void {
    if (!this.#channel.connected) failed();
    else this.#channel.send?.(message, socket, { keepOpen: true }, (error) => error && failed());
  }

  #resolveCall(id: number, result: unknown): void {
    this.#waiting.get(id)?.(result as never);
    this.#waiting.delete(id);
  }
}
