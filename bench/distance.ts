import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { type Children, freePort } from './children.js';
import type { Child } from './servers/child.js';
import { spread } from './statistics.js';

const RELAY_FILE = join(import.meta.dirname, 'generators/relay-process.js');
const PROBES = 51;

/** Puts servers into zones of their own: the others reach a server at a **far** port, through a relay that delays each byte. */
export class Distance {
  /** As measured through the relay. */
  roundTripMs: number = Number.NaN;
  readonly #children: Children;
  readonly #wantedMs: number;
  readonly #farPorts: Map<number, number> = new Map();
  #relay: Child | undefined;

  constructor(children: Children, roundTripMs: number) {
    this.#children = children;
    this.#wantedMs = roundTripMs;
  }

  farOf(port: number): number {
    return this.#farPorts.get(port) as number;
  }

  /** Begins to relay to these ports. Call it once. */
  async open(ports: readonly number[]): Promise<void> {
    const echoPort = await freePort();
    for (const port of [...ports, echoPort]) this.#farPorts.set(port, await freePort());
    const pairs = [...this.#farPorts].map(([near, far]) => `${far}:${near}`);
    const relay = this.#children.start('relay', process.execPath, [RELAY_FILE, `${this.#wantedMs / 2}`, ...pairs]);
    this.#relay = relay;
    const echo = createServer({ noDelay: true }, (socket) => socket.on('error', () => {}).pipe(socket));
    await once(echo.listen(echoPort, '127.0.0.1'), 'listening');
    await relay.untilReady(() =>
      this.#probe(this.farOf(echoPort)).then(
        () => true,
        () => false,
      ),
    );
    echo.close();
  }

  async #probe(port: number): Promise<void> {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    const times: number[] = [];
    while (times.length < PROBES) {
      const beganMs = performance.now();
      socket.write('.');
      await once(socket, 'data');
      times.push(performance.now() - beganMs);
    }
    socket.destroy();
    this.roundTripMs = spread(times).median;
  }

  /** The environment of a Node.js program that is to reach these ports through the relay, although it dials them directly. */
  environmentFor(ports: readonly number[]): Record<string, string> {
    return {
      NODE_OPTIONS: `--import=${new URL('./generators/far-dials-process.js', import.meta.url)}`,
      FAR_PORTS: JSON.stringify(Object.fromEntries(ports.map((port) => [port, this.farOf(port)]))),
    };
  }

  /** From now on no byte arrives, not even those in flight. */
  cut(): void {
    this.#relay?.process.kill('SIGSTOP');
  }

  async close(): Promise<void> {
    if (this.#relay !== undefined) await this.#children.stop(this.#relay);
  }
}
