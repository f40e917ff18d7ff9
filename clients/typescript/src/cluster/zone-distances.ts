import { RoundTripTime, rankZones } from '@memdb/protocol';
import type { Link, LinkContext } from '../connection/link.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import type { NodeEntry } from '../dispatch/routes.js';
import { PING } from '../request/request.js';

/** A zone's first measurement is the best of this many pings, one after the other. */
const FIRST_PINGS = 3;
const PING_TIMEOUT_MS = 5000;

interface Zone {
  readonly roundTrip: RoundTripTime;
  /** How many pings were answered. */
  pings: number;
  isPinging: boolean;
}

/**
 * Measures the round-trip time to each zone, and has the routes prefer the nearest (docs/design/client.md#zones). A cluster
 * of one zone gets no pings, and its routes stay as they are.
 *
 * Invariant: routes change only when the topology does, a zone is first measured, or no request is in flight. Otherwise
 * a call could overtake an earlier one to its key on another connection.
 */
export class ZoneDistances {
  readonly #context: LinkContext;
  readonly #dispatcher: Dispatcher;
  readonly #onFirstMeasured: () => void;
  #zones: Map<string, Zone> = new Map();
  #ranks: ReadonlyMap<string, number> = new Map();
  #pingRounds = 0;

  constructor(context: LinkContext, dispatcher: Dispatcher, onFirstMeasured: () => void) {
    this.#context = context;
    this.#dispatcher = dispatcher;
    this.#onFirstMeasured = onFirstMeasured;
  }

  /** The zones whose nodes get requests first. */
  get nearest(): string[] {
    return [...this.#ranks].flatMap(([zone, rank]) => (rank === 0 ? [zone] : [])).sort();
  }

  /** Whether the first measurement of a zone is under way. */
  get isMeasuring(): boolean {
    return [...this.#zones.values()].some(({ pings, isPinging }) => isPinging && pings < FIRST_PINGS);
  }

  /** Called when the dispatcher has new routes. */
  onRoutes(): void {
    const names = new Set(this.#nodes.map(({ zone }) => zone));
    const isSame = names.size === this.#zones.size && [...names].every((name) => this.#zones.has(name));
    const zoneOf = (name: string): Zone =>
      this.#zones.get(name) ?? { roundTrip: new RoundTripTime(), pings: 0, isPinging: false };
    this.#zones = new Map([...names].map((name) => [name, zoneOf(name)]));
    if (!isSame) this.#ranks = this.#rank();
    this.#dispatcher.routes?.preferZones(this.#ranks);
  }

  onUp(node: NodeEntry, link: Link): void {
    const zone = this.#zones.get(node.zone);
    if (zone !== undefined && zone.pings < FIRST_PINGS) this.#ping(zone, link);
  }

  /** Pings one node of each zone, another each time. Called once a second. */
  onHeartbeat(): void {
    if (this.#zones.size < 2) return;
    if ([...this.#context.links].every(({ isIdle }) => isIdle)) this.#updateRoutes();
    this.#pingRounds++;
    for (const [name, zone] of this.#zones) {
      const links = this.#nodes.flatMap((node) => (node.zone === name ? node.ready : []));
      const link = links[this.#pingRounds % links.length];
      if (link !== undefined) this.#ping(zone, link);
    }
  }

  get #nodes(): readonly NodeEntry[] {
    return this.#dispatcher.routes?.nodes ?? [];
  }

  #ping(zone: Zone, link: Link): void {
    if (this.#zones.size < 2 || zone.isPinging || !link.canPing) return;
    const { clock } = this.#context.ports;
    const sentMs = clock.monotonicMs();
    const onAnswer = (): void => {
      zone.roundTrip.addSample(clock.monotonicMs() - sentMs);
      zone.pings++;
      zone.isPinging = false;
      if (zone.pings < FIRST_PINGS) this.#ping(zone, link);
      if (zone.pings !== FIRST_PINGS) return;
      this.#updateRoutes();
      this.#onFirstMeasured();
    };
    zone.isPinging = true;
    this.#dispatcher.sendInternalRequest(link, PING, PING_TIMEOUT_MS, onAnswer, () => {
      zone.isPinging = false;
    });
  }

  #rank(): Map<string, number> {
    const roundTripsMs = new Map<string, number>();
    for (const [name, { roundTrip, pings }] of this.#zones)
      roundTripsMs.set(name, pings < FIRST_PINGS ? Number.POSITIVE_INFINITY : roundTrip.ms);
    return rankZones(roundTripsMs, this.#context.settings.zone);
  }

  #updateRoutes(): void {
    const ranks = this.#rank();
    if ([...ranks].every(([zone, rank]) => this.#ranks.get(zone) === rank)) return;
    this.#ranks = ranks;
    this.#dispatcher.routes?.preferZones(ranks);
  }
}
