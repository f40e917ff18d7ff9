export interface ZonedNode {
  readonly number: number;
  /** Empty if the node has no zone. */
  readonly zone: string;
}

/** The theme has this many distinguishable hues, `--hue-0` and so on. Further nodes or zones reuse them. */
const HUES = 8;
/** Distinguishable shades of one hue. */
const SHADES = 6;
/** Percentage of the text colour in the strongest shade. Mixing only towards the text colour never lowers contrast. */
const STRONGEST = 50;
/** Largest step between two shades, in percent. */
const STEP_MAX = 25;

/**
 * The sorted zones of the nodes; empty if there are fewer than two, in which case colours go by node. "No zone" comes
 * last, so that a node that joins without one does not change the colours of the others.
 */
export function zonesOf(nodes: readonly ZonedNode[]): readonly string[] {
  const named = [...new Set(nodes.map(({ zone }) => zone))].filter((zone) => zone !== '').sort();
  const zones = nodes.some(({ zone }) => zone === '') ? [...named, ''] : named;
  return zones.length < 2 ? [] : zones;
}

export function zoneColor(zones: readonly string[], zone: string): string {
  return hue(Math.max(0, zones.indexOf(zone)));
}

/**
 * A CSS colour for each node. With several zones, each zone has a hue and each of its nodes a shade of it, so the ring
 * shows at a glance whether replicas are in different zones. Otherwise each node has a hue by its number.
 */
export function nodeColors(nodes: readonly ZonedNode[]): (number: number) => string {
  const zones = zonesOf(nodes);
  const byNumber = [...nodes].sort((a, b) => a.number - b.number);
  const colors = new Map<number, string>();
  for (const [at, zone] of zones.entries()) {
    const inside = byNumber.filter((node) => node.zone === zone);
    for (const [place, { number }] of inside.entries()) colors.set(number, shade(hue(at), place, inside.length));
  }
  return (number) => colors.get(number) ?? hue(number - 1);
}

function hue(at: number): string {
  return `var(--hue-${at % HUES})`;
}

/** The first node of a zone gets the plain hue, later ones stronger shades. */
function shade(color: string, place: number, count: number): string {
  const steps = Math.min(count, SHADES);
  if (steps === 1) return color;
  const percent = Math.round(Math.min(STEP_MAX, STRONGEST / (steps - 1)) * (place % SHADES));
  return percent === 0 ? color : `color-mix(in oklab, ${color}, var(--text) ${percent}%)`;
}
