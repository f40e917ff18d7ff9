import { byteText, MemDbError, type RespValue } from '@memdb/protocol';
import { elementsOf, type PreviewedElement } from '../calls/collection-preview.js';
import type { Client } from '../client.js';
import type { OperationOptions } from '../options.js';
import { type Command, type KeyPlace, runOnKey } from './database-commands.js';
import { describeKeys } from './key-facts.js';
import { badCursorError } from './key-pages.js';

type EditableType = 'hash' | 'set' | 'zset' | 'list' | 'stream';

export interface ElementPage {
  readonly type: EditableType;
  /** The number of all elements. */
  readonly size: number;
  /** The elements of a list and of a sorted set have their `index`. */
  readonly elements: readonly (PreviewedElement & { readonly index?: number })[];
  /** Where the next page begins; undefined after the last. */
  readonly cursor: string | undefined;
}

/** An element as `readElements` returns it. A new entry of a stream has one `field` with its `value`. */
export interface EditedElement {
  readonly field?: Uint8Array | undefined;
  readonly value?: Uint8Array | undefined;
  readonly score?: string | undefined;
  readonly index?: number | undefined;
}

/** Adds `after`, removes `before`, or replaces one with the other. */
export interface ElementEdit {
  readonly type: EditableType;
  readonly before?: EditedElement | undefined;
  readonly after?: EditedElement | undefined;
}

const ELEMENTS_PER_PAGE = 50;
const SCORE = /^[+-]?(?:inf|(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d{1,2})?)$/i;
/** A list's indexes shift, so this script first compares the element. Without a third argument it removes it. */
const EDIT_LIST = `if redis.call('LINDEX', KEYS[1], ARGV[1]) ~= ARGV[2] then return 0 end
local removed = '\\255memdb-removed-element'
redis.call('LSET', KEYS[1], ARGV[1], ARGV[3] or removed)
if not ARGV[3] then redis.call('LREM', KEYS[1], 1, removed) end
return 1`;

/** Reads a page of a collection; the first has the cursor undefined. Returns undefined if the key holds none. */
export async function readElements(
  client: Client,
  place: KeyPlace,
  cursor: string | undefined,
  options?: OperationOptions,
): Promise<ElementPage | undefined> {
  const [facts] = await describeKeys(client, place.database, [place.name], options);
  if (facts?.elements === undefined) return undefined;
  const [type, size] = [facts.type as EditableType, facts.elements];
  if (cursor !== undefined && !(type === 'stream' ? /^\d{1,20}-\d{1,20}$/ : /^\d{1,16}$/).test(cursor))
    throw badCursorError();
  const [reply = null] = await runOnKey(client, place, [pageCommand(type, place.name, cursor)], false, options);
  const elements = elementsOf(type, reply);
  if (type === 'hash' || type === 'set') {
    const next = byteText((reply as [Uint8Array, RespValue])[0]);
    return { type, size, elements, cursor: next === '0' ? undefined : next };
  }
  if (type === 'stream') {
    const next = elements[ELEMENTS_PER_PAGE]?.field;
    return { type, size, elements: elements.slice(0, ELEMENTS_PER_PAGE), cursor: next && byteText(next) };
  }
  const [from, to] = [Number(cursor ?? 0), Number(cursor ?? 0) + ELEMENTS_PER_PAGE];
  const numbered = elements.map((element, at) => ({ ...element, index: from + at }));
  return { type, size, elements: numbered, cursor: to < size ? `${to}` : undefined };
}

function pageCommand(type: EditableType, name: Uint8Array, cursor: string | undefined): Command {
  if (type === 'stream') return ['xrange', name, cursor ?? '-', '+', 'count', ELEMENTS_PER_PAGE + 1];
  if (type === 'hash' || type === 'set')
    return [type === 'hash' ? 'hscan' : 'sscan', name, cursor ?? 0, 'count', ELEMENTS_PER_PAGE];
  const range = [name, Number(cursor ?? 0), Number(cursor ?? 0) + ELEMENTS_PER_PAGE - 1];
  return type === 'list' ? ['lrange', ...range] : ['zrange', ...range, 'withscores'];
}

/**
 * Changes one element of a collection in one step, and creates the collection if the key is absent. Returns false, and
 * changes nothing, if a list no longer has `before` at its index. Throws MemDbError if the edit lacks a part.
 */
export async function editElement(
  client: Client,
  place: KeyPlace,
  edit: ElementEdit,
  options?: OperationOptions,
): Promise<boolean> {
  const [reply] = await runOnKey(client, place, commandsOfEdit(place.name, edit), true, options);
  return edit.type !== 'list' || reply !== 0;
}

function commandsOfEdit(name: Uint8Array, { type, before, after }: ElementEdit): Command[] {
  const part = <Name extends keyof EditedElement>(
    element: EditedElement | undefined,
    wanted: Name,
  ): NonNullable<EditedElement[Name]> => element?.[wanted] ?? refuse(`An element of a ${type} needs its ${wanted}.`);
  if (before === undefined && after === undefined) refuse('Give the element before the edit, after it, or both.');
  if (type === 'list') {
    if (before === undefined) return [['rpush', name, part(after, 'value')]];
    const replacement = after === undefined ? [] : [part(after, 'value')];
    return [['eval', EDIT_LIST, 1, name, part(before, 'index'), part(before, 'value'), ...replacement]];
  }
  if (type === 'stream') {
    if (before === undefined) return [['xadd', name, '*', part(after, 'field'), part(after, 'value')]];
    if (after !== undefined) refuse('An entry of a stream cannot be changed; add a new one, and remove this one.');
    return [['xdel', name, part(before, 'field')]];
  }
  if (type === 'zset' && after !== undefined && !SCORE.test(part(after, 'score')))
    refuse('A score is a number such as 1.5, inf or -inf.');
  const [oldName, newName] = [before, after].map((one) => one && part(one, type === 'hash' ? 'field' : 'value'));
  const commands: Command[] = [];
  // Adding comes first, since a collection would vanish with its last element, and lose its expiry.
  if (newName !== undefined) {
    if (type === 'hash') commands.push(['hset', name, newName, part(after, 'value')]);
    else commands.push(type === 'set' ? ['sadd', name, newName] : ['zadd', name, part(after, 'score'), newName]);
  }
  if (oldName !== undefined && (newName === undefined || byteText(oldName) !== byteText(newName)))
    commands.push([{ hash: 'hdel', set: 'srem', zset: 'zrem' }[type], name, oldName]);
  return commands;
}

function refuse(message: string): never {
  throw new MemDbError('bad-request', message);
}
