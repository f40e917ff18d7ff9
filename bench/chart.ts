import type { Row } from './rows/row.js';
import type { Spread } from './statistics.js';

const WIDTH = 760;
const LABEL_WIDTH = 300;
const FIGURE_WIDTH = 50;
const LINE = 20;
const TOP = 34;

/** An SVG image with a bar for each rate that has a target beside another product: MemDB's over that of the peer. Its line is the range. */
export function chartOf(rows: readonly Row[]): string {
  const shown = rows.filter(
    ({ unit, peer, target }) => unit === 'ops/s' && target !== undefined && !peer.startsWith('MemDB'),
  );
  const scale = (WIDTH - LABEL_WIDTH - FIGURE_WIDTH) / Math.max(1, ...shown.map(({ ratio }) => ratio.max));
  // A row whose title names its peer needs no place in the heading.
  const peers = [...new Set(shown.filter(({ title, peer }) => !title.includes(peer)).map(({ peer }) => peer))];
  const xOf = (ratio: number): number => Math.round(LABEL_WIDTH + ratio * scale);
  const height = TOP + LINE * shown.length + LINE / 2;
  const even = xOf(1);
  const bars = shown.flatMap(({ title, ratio }, at) => {
    const [top, width] = [TOP + LINE * at, Math.round(ratio.median * scale)];
    return [
      `<text x="${LABEL_WIDTH - 8}" y="${top + 12}" text-anchor="end">${escaped(title)}</text>`,
      `<rect x="${LABEL_WIDTH}" y="${top}" width="${width}" height="${LINE - 5}" fill="#2f6fb5"/>`,
      `<path d="M${xOf(ratio.min)} ${top + 7.5}H${xOf(ratio.max)}" stroke="#000"/>`,
      `<text x="${WIDTH - 8}" y="${top + 12}" text-anchor="end">${ratio.median.toFixed(2)}</text>`,
    ];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" font-family="sans-serif" font-size="13">`,
    '<title>The rate of MemDB over that of its peer</title>',
    '<rect width="100%" height="100%" fill="#fff"/>',
    ...bars,
    `<path d="M${even} ${TOP - 8}V${height - 8}" stroke="#000" stroke-dasharray="4 3"/>`,
    `<text x="${even}" y="${TOP - 14}" text-anchor="middle">as fast as ${escaped(peers.join(' or '))}</text>`,
    '</svg>\n',
  ].join('\n');
}

export interface Bar {
  readonly panel: string;
  readonly group: string;
  readonly series: string;
  readonly value: Spread;
}

const PANEL = { columns: 3, width: Math.floor(WIDTH / 3), height: 170, barsHeight: 110, margin: 10 };
const COLORS = ['#2f6fb5', '#e08a1e', '#9aa5b1', '#3d9970'];

/** An SVG image of small bar charts, each with a scale of its own. A bar is a median, and its line the range. The first series has figures. */
export function panelsOf(title: string, bars: readonly Bar[]): string {
  const [panels, groups, series] = (['panel', 'group', 'series'] as const).map((field) => [
    ...new Set(bars.map((bar) => bar[field])),
  ]);
  const text = (x: number, y: number, words: string, more = ''): string =>
    `<text x="${Math.round(x)}" y="${y}" ${more}>${escaped(words)}</text>`;
  const groupWidth = (PANEL.width - 2 * PANEL.margin) / groups.length;
  const barWidth = Math.floor(groupWidth / (series.length + 1));
  const drawn = panels.flatMap((panel, at) => {
    const left = PANEL.margin + PANEL.width * (at % PANEL.columns);
    const top = 3 * LINE + PANEL.height * Math.floor(at / PANEL.columns);
    const bottom = top + LINE + PANEL.barsHeight;
    const own = bars.filter((bar) => bar.panel === panel);
    const highest = Math.max(...own.map(({ value }) => value.max));
    const heightOf = (value: number): number => Math.round((PANEL.barsHeight * value) / highest);
    return [
      text(left, top + 8, panel, 'font-weight="bold"'),
      ...own.flatMap((bar) => {
        const [place, height] = [series.indexOf(bar.series), heightOf(bar.value.median)];
        const x = Math.round(left + groupWidth * groups.indexOf(bar.group)) + barWidth * place;
        const box = `<rect x="${x}" y="${bottom - height}" width="${barWidth}" height="${height}" fill="${COLORS[place]}"/>`;
        const range = `<path d="M${x + barWidth / 2} ${bottom - heightOf(bar.value.min)}V${bottom - heightOf(bar.value.max)}" stroke="#000"/>`;
        const figure = bar.value.median.toLocaleString('en', { notation: 'compact' });
        return place > 0
          ? [box, range]
          : [box, range, text(x, bottom + 13, bar.group), text(x, bottom + 26, figure, `fill="${COLORS[0]}"`)];
      }),
    ];
  });
  const height = 3 * LINE + PANEL.height * Math.ceil(panels.length / PANEL.columns);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" font-family="sans-serif" font-size="12">`,
    `<title>${escaped(title)}</title>`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    text(PANEL.margin, LINE, title),
    ...series.map((name, at) =>
      text(
        PANEL.margin + (WIDTH / Math.max(PANEL.columns, series.length)) * at,
        2 * LINE,
        `■ ${name}`,
        `fill="${COLORS[at]}"`,
      ),
    ),
    ...drawn,
    '</svg>\n',
  ].join('\n');
}

/** What the callers of one store have felt of one fault. */
export interface Outage {
  readonly fault: string;
  readonly store: string;
  readonly longestMs: Spread;
  readonly failed: Spread;
}

const OUTAGES = { faultX: 10, barsX: 250, barsWidth: 290, gap: 10 };

/** An SVG image with a bar for the longest call of each outage, which lasts for `limitMs` at most. MemDB's bars have the first color. */
export function outagesChartOf(outages: readonly Outage[], limitMs: number): string {
  const { faultX, barsX, barsWidth, gap } = OUTAGES;
  const title = 'The longest call when one machine of three is lost';
  const faults = [...new Set(outages.map(({ fault }) => fault))];
  const bars = outages.flatMap(({ fault, store, longestMs, failed }, at) => {
    const top = TOP + LINE * at + gap * faults.indexOf(fault);
    const width = Math.max(1, Math.round((barsWidth * longestMs.median) / limitMs));
    const time =
      longestMs.median > 0.99 * limitMs ? `over ${limitMs / 1000} s` : `${(longestMs.median / 1000).toFixed(2)} s`;
    const failures = failed.median === 0 ? 'no call failed' : `${Math.ceil(failed.median)} failed`;
    const heading = `<text x="${faultX}" y="${top + 12}" font-weight="bold">${escaped(fault)}</text>`;
    return [
      ...(outages[at - 1]?.fault === fault ? [] : [heading]),
      `<text x="${barsX - 8}" y="${top + 12}" text-anchor="end">${escaped(store)}</text>`,
      `<rect x="${barsX}" y="${top}" width="${width}" height="${LINE - 5}" fill="${COLORS[store === 'MemDB' ? 0 : 2]}"/>`,
      `<text x="${barsX + width + 8}" y="${top + 12}">${time}, ${failures}</text>`,
    ];
  });
  const height = TOP + LINE * outages.length + gap * faults.length;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" font-family="sans-serif" font-size="13">`,
    `<title>${title}</title>`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    `<text x="${barsX}" y="${TOP - 14}">${title}</text>`,
    ...bars,
    '</svg>\n',
  ].join('\n');
}

function escaped(text: string): string {
  return text.replace(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`);
}
