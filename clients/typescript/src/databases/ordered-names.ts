import { ABOVE_ALL_NAMES, byteText, positionAfter, RANGE_ROWS_MAX, textBytes } from '@memdb/protocol';
import type { ListNames } from './entries.js';
import type { QueryNames } from './names-page.js';
import { queryRange } from './ranges/range-sources.js';

const ALL_NAMES = { from: '', to: ABOVE_ALL_NAMES, isReverse: false, wantsValues: false, delimiter: '' } as const;

/** Lists the names of a space. A place is the position of a range. */
export function listOrderedNames(query: QueryNames, prefix: Uint8Array): ListNames {
  return async (place) => {
    const request = { ...ALL_NAMES, prefix: byteText(prefix), position: byteText(place), limit: RANGE_ROWS_MAX };
    const { rows, next } = await queryRange(query, request);
    const items = rows.map(({ name }) => ({
      name,
      place: () => textBytes(positionAfter(byteText(name), false, false)),
    }));
    return { items, next: next === undefined ? undefined : textBytes(next) };
  };
}
