import type { Row } from './rows/row.js';

const WIDTH = 760;
const LABEL_WIDTH = 300;
const FIGURE_WIDTH = 50;
const LINE = 20;
const TOP = 34;

/** An SVG image with a bar for each rate that has a target beside another product: MemDB's over that of the peer. */
export function chartOf(rows: readonly Row[]): string {
  const shown = rows.filter(
    ({ unit, peer, target }) => unit === 'ops/s' && target !== undefined && !peer.startsWith('MemDB'),
  );
  const scale = (WIDTH - LABEL_WIDTH - FIGURE_WIDTH) / Math.max(1, ...shown.map(({ ratio }) => ratio.median));
  const height = TOP + LINE * shown.length + LINE / 2;
  const even = Math.round(LABEL_WIDTH + scale);
  const bars = shown.flatMap(({ title, ratio }, at) => {
    const [top, width] = [TOP + LINE * at, Math.round(ratio.median * scale)];
    return [
      `<text x="${LABEL_WIDTH - 8}" y="${top + 12}" text-anchor="end">${escaped(title)}</text>`,
      `<rect x="${LABEL_WIDTH}" y="${top}" width="${width}" height="${LINE - 5}" fill="#2f6fb5"/>`,
      `<text x="${WIDTH - 8}" y="${top + 12}" text-anchor="end">${ratio.median.toFixed(2)}</text>`,
    ];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" font-family="sans-serif" font-size="13">`,
    '<title>The rate of MemDB over that of its peer</title>',
    '<rect width="100%" height="100%" fill="#fff"/>',
    ...bars,
    `<path d="M${even} ${TOP - 8}V${height - 8}" stroke="#000" stroke-dasharray="4 3"/>`,
    `<text x="${even}" y="${TOP - 14}" text-anchor="middle">as fast</text>`,
    '</svg>\n',
  ].join('\n');
}

function escaped(text: string): string {
  return text.replace(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`);
}
