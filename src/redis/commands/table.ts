import { byteText } from '@memdb/protocol';
import { integerOf, wrongArity } from './arguments.js';
import { type Command, type KeyCommand, onKey, onKeys, type SessionCommand, subcommandOf } from './command.js';
import { MILLISECONDS, MILLISECONDS_AT, planExpire, planPersist, planTimeLeft, SECONDS, SECONDS_AT } from './expiry.js';
import { CROSS_SLOT } from './key-view.js';
import { planAdd, planAddFraction, planBoundedAdd, planSubtract } from './numbers.js';
import type { KeyPlan } from './plan.js';
import { OK, RedisError, type Reply } from './reply.js';
import { scriptCommands } from './script-commands.js';
import { serverCommands } from './server-commands.js';
import {
  deleteIf,
  planAppend,
  planDeleteIf,
  planGet,
  planGetAndDelete,
  planGetAndExpire,
  planGetRange,
  planLength,
  planMemoryUsage,
  planSet,
  planSetFor,
  planSetNew,
  planSetRange,
  planSwap,
  planType,
} from './strings.js';
import { lastOfEachKey, type Step } from './transaction.js';

const sum = (replies: readonly Reply[]): Reply => replies.reduce<number>((total, reply) => total + Number(reply), 0);

/** MSET and MSETNX: pairs of a key and its value. */
function setMany(name: string, isNew: boolean): KeyCommand {
  const step: KeyCommand['step'] = (given): Step => {
    if (given.length % 2 !== 0) throw wrongArity(name);
    const pairs = given.flatMap((key, at): KeyPlan[] => {
      if (at % 2 !== 0) return [];
      const value = given[at + 1];
      if (isNew) return [{ key, plan: planSetNew([key, value]) }];
      return [{ key, plan: { kind: 'write', next: { value, expiresAtMs: 0 }, reply: OK } }];
    });
    const plans = lastOfEachKey(pairs);
    if (isNew && plans.length > 1) throw new RedisError(CROSS_SLOT);
    return { plans, join: ([reply]) => reply };
  };
  return { kind: 'keys', name, arity: -3, flags: ['write', 'denyoom'], keys: [1, -1, 2], step };
}

/** DEL and UNLINK. */
function deleteMany(name: string): KeyCommand {
  const command = onKeys(name, true, () => ({ kind: 'delete' }), sum);
  return {
    ...command,
    step: (given, context) => {
      const { plans, join } = command.step(given, context);
      return { plans: lastOfEachKey(plans), join };
    },
  };
}

/** MEMORY USAGE, which tools call for each key that they display. */
const MEMORY: KeyCommand = {
  kind: 'keys',
  name: 'memory',
  arity: -2,
  flags: ['readonly'],
  keys: [2, 2, 1],
  step: (given) => {
    subcommandOf('memory', { USAGE: -3 }, given);
    const [, key, ...options] = given;
    return { plans: [{ key, plan: planMemoryUsage(key, options) }], join: ([reply]) => reply };
  },
};

const KEY_COMMANDS: readonly Command[] = [
  onKey('get', 2, false, planGet),
  onKey('set', -3, true, planSet),
  onKey('setnx', 3, true, planSetNew),
  onKey('setex', 4, true, (given, nowMs, name) => planSetFor(given, SECONDS, nowMs, name)),
  onKey('psetex', 4, true, (given, nowMs, name) => planSetFor(given, MILLISECONDS, nowMs, name)),
  onKey('getset', 3, true, planSwap),
  onKey('getdel', 2, true, planGetAndDelete),
  onKey('getex', -2, true, planGetAndExpire),
  onKey('append', 3, true, planAppend),
  onKey('strlen', 2, false, planLength),
  onKey('getrange', 4, false, planGetRange),
  onKey('substr', 4, false, planGetRange),
  onKey('setrange', 4, true, planSetRange),
  onKey('incr', 2, true, () => planAdd(1n)),
  onKey('decr', 2, true, () => planAdd(-1n)),
  onKey('incrby', 3, true, ([, amount]) => planAdd(integerOf(amount))),
  onKey('decrby', 3, true, ([, amount]) => planSubtract(integerOf(amount))),
  onKey('incrbyfloat', 3, true, planAddFraction),
  onKey('increx', -2, true, planBoundedAdd),
  onKey('delex', -2, true, planDeleteIf),
  onKey('delifeq', 3, true, ([, value]) => deleteIf({ kind: 'value', value })),
  onKey('type', 2, false, planType),
  onKey('expire', -3, true, (given, nowMs, name) => planExpire(given, SECONDS, nowMs, name)),
  onKey('pexpire', -3, true, (given, nowMs, name) => planExpire(given, MILLISECONDS, nowMs, name)),
  onKey('expireat', -3, true, (given, nowMs, name) => planExpire(given, SECONDS_AT, nowMs, name)),
  onKey('pexpireat', -3, true, (given, nowMs, name) => planExpire(given, MILLISECONDS_AT, nowMs, name)),
  onKey('persist', 2, true, () => planPersist((_value, isTakenOff) => (isTakenOff ? 1 : 0))),
  onKey('ttl', 2, false, (_given, nowMs) => planTimeLeft(SECONDS, nowMs)),
  onKey('pttl', 2, false, (_given, nowMs) => planTimeLeft(MILLISECONDS, nowMs)),
  onKey('expiretime', 2, false, (_given, nowMs) => planTimeLeft(SECONDS_AT, nowMs)),
  onKey('pexpiretime', 2, false, (_given, nowMs) => planTimeLeft(MILLISECONDS_AT, nowMs)),
  onKeys('mget', false, planGet, (replies) => replies),
  onKeys('exists', false, () => ({ kind: 'exists' }), sum),
  onKeys('touch', false, () => ({ kind: 'exists' }), sum),
  deleteMany('del'),
  deleteMany('unlink'),
  setMany('mset', false),
  setMany('msetnx', true),
  MEMORY,
];

function session(name: string, arity: number): SessionCommand {
  return { kind: 'session', name, arity, flags: ['noscript', 'fast'], keys: [0, 0, 0] };
}

const SESSION_COMMANDS: readonly Command[] = [
  session('auth', -2),
  session('hello', -1),
  session('quit', -1),
  session('reset', 1),
  session('select', 2),
  session('client', -2),
  session('readonly', 1),
  session('readwrite', 1),
  session('multi', 1),
  session('exec', 1),
  session('discard', 1),
  session('watch', -2),
  session('unwatch', 1),
  session('subscribe', -2),
  session('psubscribe', -2),
  session('unsubscribe', -1),
  session('punsubscribe', -1),
];

/** All commands, by lower-case name. */
export const COMMANDS: ReadonlyMap<string, Command> = new Map(
  [...KEY_COMMANDS, ...scriptCommands(() => COMMANDS), ...serverCommands(() => COMMANDS), ...SESSION_COMMANDS].map(
    (command) => [command.name, command],
  ),
);

/** Whether the command with this name only reads keys. */
export function isRead(name: Uint8Array): boolean {
  return COMMANDS.get(byteText(name).toLowerCase())?.flags.includes('readonly') === true;
}
