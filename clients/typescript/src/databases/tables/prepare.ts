import { isDeepStrictEqual } from 'node:util';
import { MemDbError, type RespValue, SpaceCommand } from '@memdb/protocol';
import { checkOptions, flagOf } from '../../calls/call-options.js';
import { checkedReply, fieldsOf, pairsOf, readBytes, readNumber, readText } from '../../collections/replies.js';
import type { OperationOptions, Value } from '../../options.js';
import type { CallContext } from '../../request/call-context.js';
import { abortedBeforeStartError } from '../../request/failures.js';
import type { KeyPart } from '../../request/part-text.js';
import { idOfKey } from '../../request/row-ids.js';
import { bytesOf } from '../../request/text.js';
import { edited, parseExactly } from '../json-text.js';
import { spaceRanges } from '../moments/space-ranges.js';
import { NO_KEYS, type RootKey } from '../root-key.js';
import type { ValueStore } from '../value-store.js';
import { buildStep } from './index-builds.js';
import { rangeOfRows, type TableRow } from './index-query.js';
import type { Table, TableIndex } from './table.js';

export interface PrepareOptions extends OperationOptions {
  /** Removes the indexes that the space has for this table beside the named ones. A program that still uses one builds it again. */
  readonly prune?: boolean | undefined;
  /** Stores the outdated rows anew, so that the indexes see what a read returns. */
  readonly rewrite?: boolean | undefined;
}

export interface PrepareReport {
  /** The rows that had the same values before their unique index was built. They stay readable and writable. */
  readonly duplicates: readonly { readonly index: string; readonly ids: readonly [KeyPart, KeyPart] }[];
  /** The rows of which the schema changes an indexed field in reading, as by a default. An index has the stored value. */
  readonly outdated: readonly KeyPart[];
  /** The rows that do not match the schema. */
  readonly invalid: readonly KeyPart[];
  /** How many rows `rewrite` has stored anew. They are not among the outdated ones. */
  readonly rewritten: number;
  /** How many indexes `prune` has removed. */
  readonly pruned: number;
}

/** The rows that are checked, and stored anew, at once. */
const ROWS_AT_ONCE = 100;
type Verdict = 'current' | 'outdated' | 'invalid' | 'rewritten';

/** Does the work of `Rows.prepare`. */
export async function prepareTable(
  root: RootKey,
  table: Table,
  store: ValueStore,
  options: PrepareOptions,
): Promise<PrepareReport> {
  checkOptions('prepare', options);
  root.checkCall(true);
  const { prune, rewrite, ...limits } = options;
  const [prunes, rewrites] = [flagOf('prune', prune, false), flagOf('rewrite', rewrite, false)];
  const context = root.calls.context('this call', limits).with({ needsMarks: true });
  // The old indexes go first, since the space may have no room for further ones.
  const pruning = [SpaceCommand.prune, table.prefix, ...table.namesByDefinition.keys()];
  const pruned = prunes ? readNumber(checkedReply((await root.execute([pruning], context, NO_KEYS)).replies[0])) : 0;
  for (const { definition } of table.indexes.values())
    while (!(await buildStep(root, definition, context)))
      if (context.signal?.aborted) throw abortedBeforeStartError(context.signal);
  const ids: Record<Verdict, KeyPart[]> = { current: [], outdated: [], invalid: [], rewritten: [] };
  const reads = { ranges: () => spaceRanges(root), decode: (_: string, bytes: Uint8Array) => bytes };
  const rows = rangeOfRows(table, reads, { ...limits, snapshot: false });
  const check = async ({ id, key, value }: TableRow<Uint8Array>): Promise<void> => {
    const verdict = await checkRow(table, key, value, rewrites ? store : undefined, context);
    if (verdict !== 'current') ids[verdict].push(id);
  };
  for (let page = await rows.nextPage(); page !== undefined; page = await rows.nextPage())
    for (let at = 0; at < page.rows.length; at += ROWS_AT_ONCE)
      await Promise.all(page.rows.slice(at, at + ROWS_AT_ONCE).map(check));
  const duplicates: PrepareReport['duplicates'][] = [];
  for (const index of table.indexes.values())
    if (index.isUnique) duplicates.push(await duplicatesOf(root, table, index, context));
  return {
    duplicates: duplicates.flat(),
    outdated: ids.outdated,
    invalid: ids.invalid,
    rewritten: ids.rewritten.length,
    pruned,
  };
}

async function duplicatesOf(
  root: RootKey,
  { prefix }: Table,
  { name, definition }: TableIndex,
  context: CallContext,
): Promise<PrepareReport['duplicates']> {
  const idOf = (key: RespValue): KeyPart => idOfKey(prefix, readText(key));
  const readPairs = pairsOf((one, other) => ({ index: name, ids: [idOf(one), idOf(other)] as const }));
  const found: PrepareReport['duplicates'][] = [];
  for (let position: Value | undefined = ''; position !== undefined;) {
    const { replies } = await root.query([[SpaceCommand.duplicates, definition, position]], context, NO_KEYS);
    const [next, pairs] = fieldsOf(checkedReply(replies[0]), 2);
    found.push(readPairs(pairs));
    position = next === null ? undefined : readBytes(next);
  }
  return found.flat();
}

/** With a `store`, it rewrites an outdated row if the schema then reads it as before. */
async function checkRow(
  table: Table,
  key: string,
  bytes: Uint8Array,
  store: ValueStore | undefined,
  context: CallContext,
): Promise<Verdict> {
  const row = await readRow(table, bytes);
  if (row === undefined) return 'invalid';
  if (row.changed.length === 0) return 'current';
  if (store === undefined) return 'outdated';
  const whole = JSON.stringify(row.value);
  const fields = Object.entries(JSON.parse(whole)).map(([name, value]) => ({
    path: [name],
    json: JSON.stringify(value),
  }));
  // The first keeps most of what is stored, such as the fields that the schema hides.
  for (const text of new Set([edited(row.text, row.changed), edited(row.text, fields), whole])) {
    const next = await readRow(table, bytesOf(text));
    if (next?.changed.length !== 0 || !isDeepStrictEqual(next.value, row.value)) continue;
    try {
      if (await store.replace(key, bytes, text, true, context)) return 'rewritten';
    } catch (error) {
      if (error instanceof MemDbError && error.code === 'duplicate') return 'outdated';
      throw error;
    }
    const present = await store.read(key, context);
    return present === undefined ? 'current' : checkRow(table, key, present, store, context);
  }
  return 'outdated';
}

/** Undefined if the schema refuses the row. `changed` has the indexed fields that it reads otherwise than they are stored. */
async function readRow({ codec, indexes }: Table, bytes: Uint8Array) {
  try {
    const [{ text, parsed }, value] = [parseExactly(bytes), await codec.decode(bytes)];
    const changed = [...new Set(indexes.values().flatMap(({ fields }) => fields))].flatMap((field) => {
      const path = field.split('.');
      const [stored, read] = [parsed, value].map((whole) => path.reduce((part, name) => Object(part)[name], whole));
      return read === undefined || isIndexedAlike(stored, read) ? [] : { path, json: JSON.stringify(read) };
    });
    return { text, value, changed };
  } catch (error) {
    if (error instanceof MemDbError) return undefined;
    throw error;
  }
}

/** A time that the schema has made of text or a number is the same value. */
function isIndexedAlike(stored: unknown, read: unknown): boolean {
  if (typeof read === 'bigint') return `${read}` === `${stored}`;
  const [one, other] = [stored, JSON.parse(JSON.stringify(read) ?? 'null')].map((part) =>
    typeof part === 'object' ? null : (part ?? null),
  );
  return (
    one === other ||
    (typeof read === 'object' && one !== null && new Date(one as string).getTime() === Date.parse(other))
  );
}
