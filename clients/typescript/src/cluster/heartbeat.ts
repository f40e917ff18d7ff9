import type { MemDbError } from '@memdb/protocol';
import { Alarm } from '../connection/alarm.js';
import type { Link, LinkContext } from '../connection/link.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import { connectionLostError } from '../request/failures.js';
import { PING } from '../request/request.js';

const HEARTBEAT_INTERVAL_MS = 1000;
/** A connection is closed after this many heartbeat intervals without an answer to a ping. */
const SILENT_BEATS_MAX = 5;
/** After a pause, an idle connection that says nothing for this long is replaced. A NAT may have forgotten it. */
const TEST_MS = 500;

/** A connection's traffic counters at the last heartbeat check. */
interface TrafficSnapshot {
  chunks: number;
  /** Bytes that the kernel had accepted for sending at the last heartbeat check; 0 if no output was waiting. */
  pushedBytes: number;
  silentBeats: number;
}

/**
 * Closes connections whose peer vanished without closing them, as after a power loss or a cut cable. A silent node
 * gets a ping, and must answer it or at least keep receiving bytes.
 */
export class Heartbeat {
  readonly #context: LinkContext;
  readonly #dispatcher: Dispatcher;
  readonly #pulses: WeakMap<Link, TrafficSnapshot> = new WeakMap();
  readonly #nextBeat: Alarm;
  readonly #onBeat: () => void;

  constructor(context: LinkContext, dispatcher: Dispatcher, onBeat: () => void) {
    this.#onBeat = onBeat;
    this.#context = context;
    this.#nextBeat = new Alarm(context.ports.timers);
    this.#dispatcher = dispatcher;
  }

  start(): void {
    this.#nextBeat.start(HEARTBEAT_INTERVAL_MS, () => this.#checkAllLinks());
  }

  stop(): void {
    this.#nextBeat.stop();
  }

  /** Holds back the requests of each connection until it has answered a ping. A write that is sent on a dead one ends as `unknown`. */
  testAllLinks(): void {
    for (const link of [...this.#context.links]) if (link.canPing && !link.isInDoubt) this.#test(link);
  }

  #test(link: Link): void {
    const { chunks } = link;
    const trust = (): void => {
      link.isInDoubt = false;
      this.#dispatcher.pump(link);
    };
    const onFailure = ({ code }: MemDbError): void => {
      const isDead = code === 'timeout' && link.chunks === chunks && !link.hasOpenWrite;
      if (isDead)
        link.destroy(connectionLostError(link.address, new Error('it said nothing after a pause of this program')));
      else trust();
    };
    link.isInDoubt = true;
    this.#dispatcher.sendInternalRequest(link, PING, TEST_MS, trust, onFailure);
  }

  #checkAllLinks(): void {
    this.start();
    this.#dispatcher.checkForPause();
    this.#onBeat();
    for (const link of [...this.#context.links]) if (link.peer !== undefined) this.#checkLinkLiveness(link);
  }

  #checkLinkLiveness(link: Link): void {
    const pulse = this.#pulses.getOrInsert(link, { chunks: -1, pushedBytes: 0, silentBeats: 0 });
    if (link.isUnavailable) this.#dispatcher.avoidance.reconsider(link);
    const { pushedBytes } = link;
    // While a node receives a long value over a slow link, it cannot answer the ping that is queued after it.
    const isReceiving = pulse.pushedBytes !== 0 && pushedBytes > pulse.pushedBytes;
    pulse.pushedBytes = pushedBytes;
    if (link.chunks !== pulse.chunks || isReceiving) {
      pulse.chunks = link.chunks;
      pulse.silentBeats = 0;
      return;
    }
    pulse.silentBeats++;
    if (pulse.silentBeats > SILENT_BEATS_MAX) {
      const silentMs = pulse.silentBeats * HEARTBEAT_INTERVAL_MS;
      link.destroy(connectionLostError(link.address, new Error(`it said nothing for ${silentMs} ms`)));
    } else if (pulse.silentBeats === 1 && link.canPing) {
      this.#dispatcher.sendInternalRequest(link, PING, SILENT_BEATS_MAX * HEARTBEAT_INTERVAL_MS, ignore, ignore);
    }
  }
}

function ignore(): void {}
