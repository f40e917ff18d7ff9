import { type Arguments, numberOf, OptionReader, syntaxError } from '../core/arguments.js';
import { RedisError } from '../core/reply.js';
import { scoreOf } from '../sorted-sets/scores.js';
import { type Area, box, circle, polygon } from './areas.js';
import type { Point } from './geohash.js';
import { parsePoint, parseUnit } from './places.js';

/** The arguments of GEOSEARCH, GEORADIUS and their relatives. Each parser throws RedisError. */

/** A point, or the name of a member. */
type Origin = Point | string;

interface Shape {
  readonly option: string;
  /** The metres of the unit in which distances are given. */
  readonly unit: number;
  readonly around: (centre: Point) => Area;
}

interface Options {
  origin: Origin | undefined;
  shape: Shape | undefined;
  order: 'ASC' | 'DESC' | undefined;
  /** The most places in the result. With ANY they are the first that are found. */
  count: number;
  /** WITHDIST, WITHHASH, WITHCOORD, ANY and STOREDIST. */
  readonly flags: Set<string>;
  destination: string | undefined;
}

export interface Search extends Readonly<Options> {
  readonly source: string;
  readonly origin: Origin;
  readonly shape: Shape;
}

export const DETAILS: readonly string[] = ['WITHDIST', 'WITHHASH', 'WITHCOORD'];
const POLYGON = 'BYPOLYGON';

function noOptions(): Options {
  const unset = { origin: undefined, shape: undefined, order: undefined, destination: undefined };
  return { ...unset, count: Number.POSITIVE_INFINITY, flags: new Set() };
}

function take(words: OptionReader, count: number): string[] {
  return Array.from({ length: count }, () => words.value());
}

function parseCircle([length, unitWord]: Arguments): Shape {
  const radius = scoreOf(length, 'ERR need numeric radius');
  if (radius < 0) throw new RedisError('ERR radius cannot be negative');
  const unit = parseUnit(unitWord);
  return { option: 'BYRADIUS', unit, around: (centre) => circle(centre, radius * unit) };
}

function parseBox([first, second, unitWord]: Arguments): Shape {
  const [width, height] = [scoreOf(first, 'ERR need numeric width'), scoreOf(second, 'ERR need numeric height')];
  if (width < 0 || height < 0) throw new RedisError('ERR height or width cannot be negative');
  const unit = parseUnit(unitWord);
  return { option: 'BYBOX', unit, around: (centre) => box(centre, width * unit, height * unit) };
}

function parsePolygon(words: OptionReader): Area {
  if (words.remaining < 2) syntaxError();
  const count = numberOf(words.value(), 'ERR invalid number of vertices');
  if (count < 3 || 2 * count > words.remaining)
    throw new RedisError('ERR GEOSEARCH BYPOLYGON must have at least 3 vertices');
  return polygon(Array.from({ length: count }, () => parsePoint(words.value(), words.value())));
}

/** Consumes an option that all searches take; false for any other. */
function consumeCommon(option: string, words: OptionReader, options: Options): boolean {
  if (option === 'ANY' || DETAILS.includes(option)) options.flags.add(option);
  else if (option === 'ASC' || option === 'DESC') options.order = option;
  else if (option === 'COUNT') options.count = numberOf(words.value());
  else return false;
  if (options.count < 1) throw new RedisError('ERR COUNT must be > 0');
  return true;
}

/** An origin or a shape may be repeated, but not mixed with another kind. A polygon is both. */
function consumeArea(option: string, words: OptionReader, options: Options): void {
  const { origin, shape } = options;
  if (option.startsWith('BY') ? (shape?.option ?? option) !== option : shape?.option === POLYGON) syntaxError();
  if (option === 'FROMMEMBER' && typeof origin !== 'object') options.origin = words.value();
  else if (option === 'FROMLONLAT' && typeof origin !== 'string')
    options.origin = parsePoint(words.value(), words.value());
  else if (option === 'BYRADIUS') options.shape = parseCircle(take(words, 2));
  else if (option === 'BYBOX') options.shape = parseBox(take(words, 3));
  else if (option === POLYGON && (origin === undefined || shape !== undefined)) {
    const area = parsePolygon(words);
    options.origin = area.centre;
    options.shape = { option, unit: 1, around: () => area };
  } else syntaxError();
}

/** `storer` is what an error calls the reason why the result is stored. */
function completed(name: string, source: string, options: Options, storer: string): Search {
  const { origin, shape, flags, count, destination } = options;
  if (destination !== undefined && DETAILS.some((detail) => flags.has(detail)))
    throw new RedisError(`ERR ${storer} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`);
  if (origin === undefined)
    throw new RedisError(`ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ${name}`);
  if (shape === undefined)
    throw new RedisError(`ERR exactly one of BYRADIUS, BYBOX and BYPOLYGON can be specified for ${name}`);
  const isLimited = Number.isFinite(count);
  if (flags.has('ANY') && !isLimited) throw new RedisError('ERR the ANY argument requires COUNT argument');
  const order = options.order ?? (isLimited && !flags.has('ANY') ? 'ASC' : undefined);
  return { ...options, source, origin, shape, order };
}

/** GEOSEARCH and GEOSEARCHSTORE. */
export function parseSearch(name: string, args: Arguments, isStored: boolean): Search {
  const words = new OptionReader(args, 0);
  const options = noOptions();
  if (isStored) options.destination = words.value();
  const source = words.value();
  while (!words.isExhausted) {
    const option = words.option();
    if (option === 'STOREDIST' && isStored) options.flags.add(option);
    else if (!consumeCommon(option, words, options)) consumeArea(option, words, options);
  }
  return completed(name, source, options, 'GEOSEARCHSTORE');
}

/** GEORADIUS and GEORADIUSBYMEMBER. */
export function parseRadiusSearch(name: string, args: Arguments, isByMember: boolean, mayStore: boolean): Search {
  const words = new OptionReader(args, 1);
  const options = noOptions();
  options.origin = isByMember ? words.value() : parsePoint(words.value(), words.value());
  options.shape = parseCircle(take(words, 2));
  while (!words.isExhausted) {
    const option = words.option();
    if (consumeCommon(option, words, options)) continue;
    if (!mayStore || (option !== 'STORE' && option !== 'STOREDIST')) syntaxError();
    options.destination = words.value();
    if (option === 'STORE') options.flags.delete('STOREDIST');
    else options.flags.add(option);
  }
  return completed(name, args[0], options, 'STORE option in GEORADIUS');
}
