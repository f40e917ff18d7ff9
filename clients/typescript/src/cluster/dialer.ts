import type { MemDbError } from '@memdb/protocol';
import { Alarm } from '../connection/alarm.js';
import { Link, type LinkContext, type LinkOwner } from '../connection/link.js';
import type { NodeEntry } from '../dispatch/routes.js';
import { backoffMs } from '../request/retry.js';
import { addressTakenOverError } from './contact-check.js';

const REDIAL_FIRST_MS = 20;
const REDIAL_MAX_MS = 2000;
/** A connection that lasted this long resets the back-off. */
const STABLE_CONNECTION_MS = 1000;

export interface DialerEvents {
  /** Called before `onUp` if the node has been down. */
  onReturned(link: Link): void;
  onUp(node: NodeEntry, link: Link, isFirst: boolean): void;
  onDown(node: NodeEntry, error: MemDbError, wasUp: boolean): void;
  /** Called when a connection with another access key has come up, before `onUp`, or has failed to. */
  onReplacementEnded(isUp: boolean): void;
}

/** Keeps one connection to one node: dials, and dials again after a jittered pause. */
export class Dialer implements LinkOwner {
  readonly #context: LinkContext;
  readonly #node: NodeEntry;
  readonly #events: DialerEvents;
  #link: Link | undefined = undefined;
  /** The current connection while it accepts requests; otherwise undefined. */
  #upLink: Link | undefined = undefined;
  /** The current connection from the end of its handshake until it is closed, including while it drains. */
  #servedLink: Link | undefined = undefined;
  readonly #redial: Alarm;
  #failures = 0;
  #isRefused = false;
  #refusalOfKey: { readonly error: MemDbError; readonly keyNumber: number } | undefined = undefined;
  /** The `keyNumber` of the last connection that was up. */
  #keyNumber: number | undefined = undefined;
  #replacement: Link | undefined = undefined;
  #isStopped = false;

  constructor(context: LinkContext, node: NodeEntry, events: DialerEvents) {
    this.#context = context;
    this.#redial = new Alarm(context.ports.timers);
    this.#node = node;
    this.#events = events;
  }

  get isUp(): boolean {
    return this.#upLink !== undefined;
  }

  /** Consecutive dials that failed. */
  get failures(): number {
    return this.#failures;
  }

  /** Whether the last dial failed. Losing an established connection does not count, as the node may still be up. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  /** The node's error if it has refused the current access key at the last dial. */
  get refusalOfKey(): MemDbError | undefined {
    const refusal = this.#refusalOfKey;
    return refusal?.keyNumber === this.#context.credentials.keyNumber ? refusal.error : undefined;
  }

  /** Whether a connection with a former access key is in use, and its replacement is being dialled. */
  get isReplacing(): boolean {
    return this.#replacement !== undefined && this.isUp;
  }

  /** Makes an established connection this dialer's current one, and drains the previous one. */
  adopt(link: Link): void {
    this.#redial.stop();
    const former = this.#link;
    this.#link = link;
    link.owner = this;
    if (former !== undefined) former.drain();
    this.#markConnected(link);
  }

  /** Dials at once, unless a connection exists or is being made. */
  dial(): void {
    if (this.#isStopped || this.#link !== undefined) return;
    this.#redial.stop();
    this.#link = new Link(this.#context, this.#node.address, this);
  }

  /** Opens a replacement connection. The current one stays in use until it is ready, and is kept if it fails. */
  replaceConnection(): void {
    if (this.#link === undefined) {
      this.dial();
      return;
    }
    const onReady = (link: Link): void => {
      if (this.#isStopped || link.peer?.nodeNumber !== this.#node.number) link.drain();
      else {
        this.#replacement = undefined;
        this.adopt(link);
      }
    };
    const onDraining = (link: Link): void => {
      if (this.#replacement !== link) return;
      this.#replacement = undefined;
      this.#events.onReplacementEnded(false);
    };
    const former = this.#replacement;
    this.#replacement = new Link(this.#context, (this.#upLink ?? this.#node).address, {
      onReady,
      onDraining,
      onClosed: () => {},
    });
    former?.drain();
  }

  /** Stops dialling. The connection closes once its outstanding replies have arrived. */
  stop(): void {
    this.#isStopped = true;
    this.#redial.stop();
    this.#link?.drain();
    this.#replacement?.drain();
  }

  onReady(link: Link): void {
    const number = link.peer?.nodeNumber ?? 0;
    if (number !== 0 && number !== this.#node.number) {
      // Another node listens at this address now. The newest topology has the new address of the expected one.
      this.#context.onStaleTopology(link);
      link.drain();
      return;
    }
    this.#markConnected(link);
  }

  onDraining(link: Link): void {
    this.#node.remove(link);
    if (this.#upLink === link) this.#upLink = undefined;
  }

  onClosed(link: Link, error: MemDbError): void {
    if (this.#link !== link) return;
    this.#link = undefined;
    const wasUp = this.#servedLink === link;
    this.#servedLink = undefined;
    this.#isRefused = !wasUp;
    this.#refusalOfKey = error.code === 'authentication-failed' ? { error, keyNumber: link.keyNumber } : undefined;
    const heldMs = this.#context.ports.clock.monotonicMs() - link.readyAtMs;
    if (wasUp && heldMs >= STABLE_CONNECTION_MS) this.#failures = 0;
    else this.#failures++;
    if (!this.#isStopped) {
      const delayMs = backoffMs(this.#failures, REDIAL_FIRST_MS, REDIAL_MAX_MS, this.#context.ports.random);
      this.#redial.start(delayMs, () => this.dial());
    }
    const isOther = error.code === 'wrong-cluster';
    this.#events.onDown(this.#node, isOther ? addressTakenOverError(link.address, error) : error, wasUp);
  }

  #markConnected(link: Link): void {
    const formerKeyNumber = this.#keyNumber;
    this.#keyNumber = link.keyNumber;
    this.#refusalOfKey = undefined;
    this.#isRefused = false;
    this.#upLink = link;
    this.#servedLink = link;
    if (formerKeyNumber !== undefined && this.#node.lastError !== undefined) this.#events.onReturned(link);
    this.#node.add(link);
    if (link.keyNumber !== (formerKeyNumber ?? 0)) this.#events.onReplacementEnded(true);
    // The key was changed during the handshake.
    if (link.keyNumber !== this.#context.credentials.keyNumber && !this.#replacement) this.replaceConnection();
    this.#events.onUp(this.#node, link, formerKeyNumber === undefined);
  }
}
