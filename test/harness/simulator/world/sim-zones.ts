/** The names of the simulated zones. */
export const ZONE_NAMES: readonly string[] = ['a', 'b', 'c'];

/** Three zones, with long links between them. */
export class SimZones {
  /** The round trips between a and b, b and c, and c and a. They may be changed at any time. */
  roundTripsMs: readonly [number, number, number];

  constructor(roundTripsMs: readonly [number, number, number]) {
    this.roundTripsMs = roundTripsMs;
  }

  /**
   * The zone of a machine. `NAME@ZONE` is in that zone, the nodes `n1`, `n2`, … are in the zones in turn, and any other
   * machine is in a zone that follows from its name.
   */
  zoneOf(machine: string): string {
    const named = machine.split('@')[1];
    if (named !== undefined) return named;
    const node = /^n(\d+)$/.exec(machine);
    const place = node === null ? Buffer.from(machine).reduce((sum, byte) => sum + byte, 0) : Number(node[1]) - 1;
    return ZONE_NAMES[place % ZONE_NAMES.length];
  }

  /** Returns a function for the time that a message between two machines takes because of their zones. */
  delayBetween(one: string, other: string): () => number {
    const [from, to] = [one, other].map((machine) => ZONE_NAMES.indexOf(this.zoneOf(machine)));
    const link = (from + 1) % ZONE_NAMES.length === to ? from : to;
    return from === to ? () => 0 : () => this.roundTripsMs[link] / 2;
  }
}
