import type { Explanation } from '../documents.js';
import { showText } from '../format.js';

type Shown = NonNullable<Explanation['preview']>['elements'][0]['value'];

const TYPE_NAMES = {
  hash: 'Hash',
  set: 'Set',
  zset: 'Sorted set',
  list: 'List',
  stream: 'Stream',
  database: 'Atomic database',
} as const;
const COLUMNS = {
  hash: ['Field', 'Value'],
  set: ['Member'],
  zset: ['Member', 'Score'],
  list: ['Element'],
  stream: ['Id', 'Fields'],
  database: ['Key'],
} as const;

/** The type, size and first elements of a collection, and how to read more. */
export function CollectionElements({ found: { collection, preview } }: { readonly found: Explanation }) {
  if (collection === undefined || preview === undefined) return null;
  const { size, elements, readMore } = preview;
  return (
    <>
      <div class="scrolls">
        <table class="elements">
          <caption>
            {TYPE_NAMES[collection]} of {size} {size === 1 ? 'element' : 'elements'}
            {elements.length < size ? `, of which the first ${elements.length} are shown` : ''}
          </caption>
          <thead>
            <tr>
              {COLUMNS[collection].map((column) => (
                <th key={column} scope="col">
                  {column}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {elements.map(({ field, value, score }, index) => (
              <tr key={index}>
                {field === undefined ? null : <td>{elementText(field)}</td>}
                <td>{elementText(value)}</td>
                {score === undefined ? null : <td>{score}</td>}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <p class="hint">
        Read and change it with a Redis client (<code>memdb redis-url</code>): <code>{readMore}</code>
      </p>
    </>
  );
}

function elementText({ value, valueBase64, bytes, cut }: Shown): string {
  const text = value === undefined ? `base64: ${valueBase64}` : showText(value);
  return cut === true ? `${text}… (${bytes} bytes)` : text;
}
