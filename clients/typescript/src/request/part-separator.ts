/**
 * Stands between two parts of a key (docs/reference/ranges.md#keys-with-parts). Its `#` is below all that a string may go on with, so `a` comes
 * before `a0`. Its `:` ends a folder and a scope.
 */
export const SEPARATOR = '#:';
