import { decodeTopology, type MemDbError, Opcode, parseSeed, type WireTopology } from '@memdb/protocol';
import { Alarm } from '../connection/alarm.js';
import type { Link } from '../connection/link.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import type { Timers } from '../ports.js';
import type { Request } from '../request/request.js';

const TIMEOUT_MS = 1000;
/** Pause between topology requests, to avoid a busy loop while nodes still have the old topology or none. */
const PAUSE_MS = 100;

const TOPOLOGY_REQUEST: Request = {
  opcode: Opcode.topology,
  body: new Uint8Array(0),
  target: { kind: 'any' },
  read: (bytes, view, start, end) => {
    const topology = decodeTopology(bytes, view, start, end);
    // Throws for an address that cannot be dialled.
    for (const { address } of topology.nodes) parseSeed(address);
    return topology;
  },
};

/** Asks a node for the topology, one request at a time. */
export class TopologyRequest {
  /** Why the last request failed; undefined once one succeeded. */
  lastError: MemDbError | undefined = undefined;
  readonly #dispatcher: Dispatcher;
  readonly #onTopology: (topology: WireTopology, link: Link) => void;
  #isInFlight = false;
  #isStopped = false;
  readonly #pause: Alarm;
  /** The connection for the next request, which is sent after the pause. */
  #wanted: Link | undefined = undefined;

  constructor(dispatcher: Dispatcher, timers: Timers, onTopology: (topology: WireTopology, link: Link) => void) {
    this.#dispatcher = dispatcher;
    this.#pause = new Alarm(timers);
    this.#onTopology = onTopology;
  }

  /** Requests the topology over `link`: at once, or after the request in flight and a short pause. */
  send(link: Link): void {
    if (this.#isStopped || !link.isReady) return;
    if (this.#isInFlight || this.#pause.isRunning) {
      this.#wanted = link;
      return;
    }
    this.#isInFlight = true;
    this.#dispatcher.sendInternalRequest(
      link,
      TOPOLOGY_REQUEST,
      TIMEOUT_MS,
      (topology) => {
        this.#onRequestFinished(link, undefined);
        if (!this.#isStopped) this.#onTopology(topology as WireTopology, link);
      },
      (error) => this.#onRequestFinished(link, error),
    );
  }

  /**
   * Sends no more requests and ignores a pending answer. Otherwise the nodes of a newer topology would be dialled, and
   * those connections would never be closed.
   */
  stop(): void {
    this.#isStopped = true;
    this.#pause.stop();
  }

  #onRequestFinished(link: Link, error: MemDbError | undefined): void {
    this.#isInFlight = false;
    this.lastError = error;
    if (this.#isStopped) return;
    this.#pause.start(PAUSE_MS, () => {
      // Nothing can be routed without a topology. Closing the link makes the search try another seed.
      if (error !== undefined && this.#dispatcher.routes === undefined) link.destroy(error);
      const wanted = this.#wanted;
      this.#wanted = undefined;
      if (wanted !== undefined) this.send(wanted);
    });
  }
}
