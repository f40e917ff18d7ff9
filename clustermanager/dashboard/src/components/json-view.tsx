import { useMemo, useState } from 'preact/hooks';
import { showText } from '../format.js';
import { type JsonLine, jsonLines } from '../json-lines.js';

const LINES_PER_STEP = 1000;
const INDENTS_MAX = 12;

/** An object or array, indented and coloured. Its parts can be folded. */
export function JsonView({ json }: { readonly json: string }) {
  const lines = useMemo(() => jsonLines(json) ?? [], [json]);
  const [folded, setFolded] = useState<readonly number[]>([]);
  const [wanted, setWanted] = useState(LINES_PER_STEP);
  const shown = [];
  let next = 0;
  while (next < lines.length && shown.length < wanted) {
    const at = next;
    const { depth, name, text, comma, end } = lines[at] as JsonLine;
    const isFolded = end !== undefined && folded.includes(at);
    next = 1 + (isFolded ? end : at);
    shown.push(
      <span key={at} class="json-line" style={{ '--depth': Math.min(depth, INDENTS_MAX) }}>
        {end === undefined || depth === 0 ? null : (
          <button
            type="button"
            class="twist"
            aria-label={`Content of ${showText(name ?? `line ${at + 1}`)}`}
            aria-expanded={!isFolded}
            onClick={() => setFolded(isFolded ? folded.filter((one) => one !== at) : [...folded, at])}
          />
        )}
        {name === undefined ? null : (
          <>
            <bdi class="info">{showText(name)}</bdi>
            {': '}
          </>
        )}
        <bdi class={text.startsWith('"') ? 'good' : /^[\w-]/.test(text) ? 'warning' : undefined}>{showText(text)}</bdi>
        {isFolded ? ` … ${lines[end]?.text}${lines[end]?.comma}` : comma}
      </span>,
    );
  }
  return (
    <>
      <code class="json">{shown}</code>
      {next === lines.length ? null : (
        <button type="button" onClick={() => setWanted(2 * wanted)}>
          Show more lines
        </button>
      )}
    </>
  );
}
