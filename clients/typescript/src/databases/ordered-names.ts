import { byteText, positionAfter, RANGE_ROWS_MAX, RowKind, textBytes } from '@memdb/protocol';
import type { NameListing } from './entries.js';
import { type RangeOptions, rangeTermsOf } from './ranges/range-options.js';
import type { RangeSource } from './ranges/range-scan.js';

/** Lists the names of a space, with their values if the options want those. A place is the position of a range. */
export function listOrderedNames(source: Pick<RangeSource, 'open'>, options: RangeOptions): NameListing {
  const terms = rangeTermsOf(options, '', true);
  const pages = source.open(terms, undefined);
  return {
    close: () => pages.close?.(),
    list: async (place) => {
      const { rows, next } = await pages.ask({ ...terms, position: byteText(place), limit: RANGE_ROWS_MAX });
      const items = rows.map(({ kind, name, value }) => ({
        name,
        content: terms.wantsValues ? { bytes: kind === RowKind.string ? value : undefined } : undefined,
        place: () => textBytes(positionAfter(byteText(name), false, false)),
      }));
      return { items, next: next === undefined ? undefined : textBytes(next) };
    },
  };
}
