import test from 'ava';
import { OPERATIONS } from '../../src/model/operation-table.js';
import { dashboardModule, dashboardStyles } from '../harness/support/dashboard-module.js';

interface ZonedNode {
  readonly number: number;
  readonly zone: string;
}

interface NodeColors {
  readonly nodeColors: (nodes: readonly ZonedNode[]) => (number: number) => string;
  readonly zoneColor: (zones: readonly string[], zone: string) => string;
  readonly zonesOf: (nodes: readonly ZonedNode[]) => readonly string[];
}

type Theme = Readonly<Record<string, string>>;

const nodes = (...zones: string[]): ZonedNode[] => zones.map((zone, at) => ({ number: at + 1, zone }));

test('with several zones, each zone has a hue and each of its nodes a shade of it', async (t) => {
  const { nodeColors, zoneColor, zonesOf } = await dashboardModule<NodeColors>('node-colors.ts');
  const all = nodes('b', 'a', 'b', 'c', 'a', 'a');
  const zones = zonesOf(all);
  t.deepEqual(zones, ['a', 'b', 'c']);
  const color = nodeColors(all);
  for (const { number, zone } of all) t.true(color(number).includes(zoneColor(zones, zone)), `node ${number}`);
  const colors = all.map(({ number }) => color(number));
  t.is(new Set(colors).size, all.length, 'no two nodes look the same');
  t.is(color(4), zoneColor(zones, 'c'), 'alone in its zone');
  t.is(new Set(zones.map((zone) => zoneColor(zones, zone))).size, zones.length);
  // A joining node does not change the colours in other zones.
  t.is(nodeColors([...all, { number: 7, zone: 'b' }])(4), color(4));
  t.is(nodeColors([...all, { number: 7, zone: '' }])(4), color(4));
  t.not(nodeColors(nodes('', 'a'))(1), nodeColors(nodes('', 'a'))(2), 'no zone is a zone of its own beside others');
});

test('with at most one zone, each node has a fixed colour by its number', async (t) => {
  const { nodeColors, zonesOf } = await dashboardModule<NodeColors>('node-colors.ts');
  for (const all of [nodes('', '', ''), nodes('a', 'a', 'a'), []]) {
    t.deepEqual(zonesOf(all), []);
    const color = nodeColors(all);
    t.deepEqual([1, 2, 3].map(color), ['var(--hue-0)', 'var(--hue-1)', 'var(--hue-2)']);
    t.is(color(9), 'var(--hue-0)');
  }
});

/** The colours of both themes, by name. The dark theme overrides some of the light one. */
function themes(): { light: Theme; dark: Theme } {
  const css = dashboardStyles();
  const block = (selector: string): Theme => {
    const start = css.indexOf(`${selector} {`);
    const text = css.slice(start, css.indexOf('}', start));
    return Object.fromEntries([...text.matchAll(/--([\w-]+): (#[0-9a-f]{6})/g)].map(([, name, hex]) => [name, hex]));
  };
  const light = block(':root');
  return { light, dark: { ...light, ...block(':root[data-theme="dark"]') } };
}

/** Linear RGB components of a colour, 0 to 1. */
function light(hex: string): readonly [number, number, number] {
  const part = (at: number): number => {
    const value = Number.parseInt(hex.slice(at, at + 2), 16) / 255;
    return value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4;
  };
  return [part(1), part(3), part(5)];
}

/** Relative luminance, as WCAG 2 defines it. */
function luminance(hex: string): number {
  const [red, green, blue] = light(hex);
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

function contrast(theme: Theme, front: string, back: string): number {
  const [a = 0, b = 0] = [front, back].map((name) => luminance(theme[name] ?? '')).sort((x, y) => y - x);
  return (a + 0.05) / (b + 0.05);
}

const TONES = ['good', 'warning', 'critical', 'info'];

test('text and graphics meet WCAG AA contrast in the light and dark themes', (t) => {
  const texts = [
    ...['page', 'card', 'grid'].flatMap((back) => [`text ${back}`, `muted ${back}`]),
    ...TONES.flatMap((tone) => [`${tone} card`, `${tone} ${tone}-back`, `text ${tone}-back`, `muted ${tone}-back`]),
    ...['accent-text accent', 'card critical'],
  ];
  for (const [name, theme] of Object.entries(themes())) {
    const drawn = Object.keys(theme).filter((token) => /^(hue|series)-\d+$/.test(token));
    t.is(drawn.length, 20);
    // Field borders, focus rings, arcs and lines need 3:1. Text needs 4.5:1.
    const marks = ['accent card', 'accent page', 'control card', ...drawn.map((token) => `${token} card`)];
    for (const [pairs, least] of [
      [texts, 4.5],
      [marks, 3],
    ] as const) {
      for (const pair of pairs) {
        const [front = '', back = ''] = pair.split(' ');
        const ratio = contrast(theme, front, back);
        t.true(ratio >= least, `${pair} in the ${name} theme: ${ratio.toFixed(2)}, at least ${least}`);
      }
    }
  }
});

/** The colour in OKLab, where equal distances look equally far apart. */
function oklab(hex: string): readonly number[] {
  const [red, green, blue] = light(hex);
  const long = Math.cbrt(0.4122214708 * red + 0.5363325363 * green + 0.0514459929 * blue);
  const medium = Math.cbrt(0.2119034982 * red + 0.6806995451 * green + 0.1073969566 * blue);
  const short = Math.cbrt(0.0883024619 * red + 0.2817188376 * green + 0.6299787005 * blue);
  return [
    0.2104542553 * long + 0.793617785 * medium - 0.0040720468 * short,
    1.9779984951 * long - 2.428592205 * medium + 0.4505937099 * short,
    0.0259040371 * long + 0.7827717662 * medium - 0.808675766 * short,
  ];
}

test('all chart line colours are distinguishable from each other', (t) => {
  for (const [name, theme] of Object.entries(themes())) {
    const lines = Object.keys(theme).filter((token) => token.startsWith('series-'));
    for (const [at, one] of lines.entries()) {
      for (const other of lines.slice(at + 1)) {
        const [a, b] = [oklab(theme[one] ?? ''), oklab(theme[other] ?? '')];
        const distance = Math.hypot(...a.map((part, axis) => part - (b[axis] ?? 0)));
        t.true(distance >= 0.1, `${one} and ${other} in the ${name} theme: ${distance.toFixed(3)}, at least 0.1`);
      }
    }
  }
});

interface OperationKinds {
  readonly operationColors: (kinds: readonly string[]) => string[];
  readonly operationLabel: (kind: string) => string;
}

test('no two operations in a chart share a colour, and each has a name that a user knows', async (t) => {
  const { operationColors, operationLabel } = await dashboardModule<OperationKinds>('operation-kinds.ts');
  const kinds = [...OPERATIONS.filter(({ effect }) => effect !== undefined).map(({ name }) => name), 'ofALaterRelease'];
  for (let first = 0; first < kinds.length; first++) {
    const colors = operationColors([...kinds, ...kinds].slice(first, first + 6));
    t.is(new Set(colors.map((color) => themes().light[color.slice(2)] ?? t.fail(color))).size, 6);
  }
  const unlabelled = kinds.filter((kind) => operationLabel(kind) === kind);
  t.deepEqual(unlabelled, ['get', 'set', 'delete', 'scan', 'range', 'ofALaterRelease']);
});
