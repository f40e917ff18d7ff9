import type { AtomicDatabase } from '../../../collections/atomic-database.js';
import type { KeyWrite } from '../../../collections/event-recorder.js';
import { UNNAMED } from '../../../model/key-events.js';
import { type Arguments, optionOf } from './arguments.js';
import type { CommandFacts } from './command-facts.js';
import type { Reply } from './reply.js';

/**
 * The keyspace notifications of commands in an atomic database. Each key that a command writes gets an event with the
 * command's name or `event`, unless `RULES` has a rule for it.
 * An event that only the implementation knows comes from `KeySpace.notify`.
 */

interface Outcome {
  readonly given: Arguments;
  readonly reply: Reply;
  readonly nowMs: number;
  readonly writes: readonly KeyWrite[];
  readonly database: AtomicDatabase;
}

type Named = readonly [event: string, key: string];
type Rule = (outcome: Outcome) => readonly Named[];

const eachWrite =
  (eventsOf: (write: KeyWrite, given: Arguments) => readonly string[]): Rule =>
  ({ writes, given }) =>
    writes.flatMap((write) => eventsOf(write, given).map((event): Named => [event, write.key]));

const deletionOf = ({ before, after }: KeyWrite): string[] => (after.exists || before === undefined ? [] : ['del']);

/** The command replaces or deletes its keys. */
const stores = (event: string): Rule => eachWrite((write) => (write.after.exists ? [event] : deletionOf(write)));
/** The command changes elements, and `del` follows if none is left. */
const edits = (event: string): Rule => eachWrite((write) => [event, ...deletionOf(write)]);
/** The command has no events, or only those of `KeySpace.notify`. */
const NONE: Rule = () => [];

const sets: Rule = eachWrite((write, given) => {
  const { exists, expiresAtMs } = write.after;
  if (!exists) return ['expired'];
  const isKept = expiresAtMs === write.before?.expiresAtMs && given.slice(-4).map(optionOf).includes('KEEPTTL');
  return expiresAtMs === 0 || isKept ? ['set'] : ['set', 'expire'];
});

const setsExpiry: Rule = eachWrite(({ after }) => [
  after.exists ? (after.expiresAtMs ? 'expire' : 'persist') : 'expired',
]);

const setsPairs: Rule = ({ given, writes }) =>
  writes.length === 0 ? [] : given.flatMap((key, at): Named[] => (at % 2 === 0 ? [['set', key]] : []));

const renames: Rule = ({ given, writes }) =>
  writes.length === 0 ? [] : ['rename_from', 'rename_to'].map((event, at) => [event, given[at]]);

const POPS: Readonly<Record<string, string>> = { LEFT: 'lpop', RIGHT: 'rpop', MIN: 'zpopmin', MAX: 'zpopmax' };

/** `at` is the index of `numkeys`. */
const popsFromAny =
  (at: number): Rule =>
  (outcome) =>
    edits(POPS[optionOf(outcome.given[at + 1 + Number(outcome.given[at])])])(outcome);

function moves(outcome: Outcome, destination: string, from: string, to: string): readonly Named[] {
  const { writes } = outcome;
  if (writes.length === 0) return [];
  const source = writes.find(({ key }) => key !== destination) ?? writes[0];
  const popped = edits(POPS[optionOf(from)])({ ...outcome, writes: [source] });
  return [[optionOf(to) === 'LEFT' ? 'lpush' : 'rpush', destination], ...popped];
}

const attemptsPop: Rule = (outcome) => {
  const [from, , to, , ...keys] = outcome.given;
  return to === '' ? edits(POPS[optionOf(from)])(outcome) : moves(outcome, keys[keys.length - 1], from, to);
};

const addsScores: Rule = eachWrite((_write, given) => {
  const firstScore = given.findIndex((word, at) => at > 0 && !/^(?:nx|xx|gt|lt|ch|incr)$/i.test(word));
  return [given.slice(1, firstScore).map(optionOf).includes('INCR') ? 'zincr' : 'zadd'];
});

/** Redis sends the event for a key that exists, also if nothing has changed. */
const always =
  (event: string): Rule =>
  (outcome) => {
    const [key] = outcome.given;
    return outcome.writes.length === 0 && outcome.database.get(key) ? [[event, key]] : edits(event)(outcome);
  };

/** `eventsOf` names what has happened to the fields of the command's key, be it no change. */
const onFields =
  (eventsOf: (outcome: Outcome) => readonly string[]): Rule =>
  (outcome) =>
    [...eventsOf(outcome), ...outcome.writes.flatMap(deletionOf)].map((event) => [event, outcome.given[0]]);

/** The event for the time that HGETEX or HSETEX is given. */
function fieldTimeEvents({ given, nowMs }: Outcome): string[] {
  const options = given.slice(1, 6).map(optionOf);
  const at = options.findIndex((option) => /^(?:[EP]X(?:AT)?|FIELDS)$/.test(option));
  if (options[at] === 'FIELDS') return [];
  const ms = Number(given[at + 2]) * (options[at][0] === 'E' ? 1000 : 1);
  return [ms > (options[at].endsWith('AT') ? nowMs : 0) ? 'hexpire' : 'hexpired'];
}

const expiresFields: Rule = onFields(({ reply }) =>
  ['hexpire', 'hexpired'].filter((_event, at) => (reply as Reply[]).includes(at + 1)),
);

const getsFields: Rule = onFields((outcome) => {
  if (optionOf(outcome.given[1]) === 'PERSIST') return outcome.writes.map(() => 'hpersist');
  return (outcome.reply as Reply[]).some((value) => value !== null) ? fieldTimeEvents(outcome) : [];
});

const setsFields: Rule = (outcome) => {
  const { given, reply, database } = outcome;
  const events = new Set(['hset', ...fieldTimeEvents(outcome).flatMap((event) => ['hexpire', event])]);
  if (database.get(given[0]) === undefined) events.add('del');
  return reply === 0 ? [] : [...events].map((event) => [event, given[0]]);
};

const RULES: ReadonlyMap<string, Rule> = new Map(
  Object.entries<Rule>({
    'set setex psetex setnx getset msetex': sets,
    'mset msetnx': setsPairs,
    'expire pexpire expireat pexpireat getex': setsExpiry,
    pfmerge: always('pfadd'),
    'rename renamenx': renames,
    sort: stores('sortstore'),
    'hexpire hpexpire hexpireat hpexpireat': expiresFields,
    hgetex: getsFields,
    hsetex: setsFields,
    smove: eachWrite((write, [source]) => (write.key === source ? ['srem', ...deletionOf(write)] : ['sadd'])),
    ltrim: always('ltrim'),
    blpop: edits('lpop'),
    brpop: edits('rpop'),
    bzpopmin: edits('zpopmin'),
    bzpopmax: edits('zpopmax'),
    'lmpop zmpop': popsFromAny(0),
    'blmpop bzmpop': popsFromAny(1),
    'lmove blmove': (outcome) => moves(outcome, outcome.given[1], outcome.given[2], outcome.given[3]),
    'rpoplpush brpoplpush': (outcome) => moves(outcome, outcome.given[1], 'RIGHT', 'LEFT'),
    'memdb.pop': attemptsPop,
    zadd: addsScores,
    'georadius georadiusbymember': stores('georadiusstore'),
    'xadd xack xclaim xautoclaim xreadgroup': NONE,
    xgroup: eachWrite((_write, [subcommand]) => [`xgroup-${subcommand.toLowerCase()}`]),
    xsetid: always('xsetid'),
  }).flatMap(([names, rule]) => names.split(' ').map((name) => [name, rule] as const)),
);

const GROUPS_OF_ELEMENTS: ReadonlySet<string> = new Set(['hash', 'set', 'sortedset', 'list']);

function usualRuleOf({ name, event = name, group, isWrite }: CommandFacts): Rule {
  if (group === 'internal' || !isWrite) return NONE;
  return GROUPS_OF_ELEMENTS.has(group) && !name.endsWith('store') ? edits(event) : stores(event);
}

/** Records the events of the command that has just run, if somebody listens. Hot path. */
export function nameEvents(
  database: AtomicDatabase,
  command: CommandFacts,
  given: Arguments,
  reply: Reply,
  nowMs: number,
): void {
  const writes = database.events?.takeWrites();
  if (writes === undefined) return;
  const named = (RULES.get(command.name) ?? usualRuleOf(command))({ given, reply, nowMs, writes, database });
  for (const [event, key] of named) database.notify(event, key);
  if (named.length === 0) for (const { key } of writes) database.notify(UNNAMED, key);
}
