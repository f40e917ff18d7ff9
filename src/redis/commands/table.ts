import { byteText, textBytes } from '@memdb/protocol';
import { integerOf, wrongArity } from './arguments.js';
import { COLLECTION_COMMANDS } from './collections/table.js';
import {
  type Command,
  commandFinder,
  type FindCommand,
  type KeyCommand,
  keyCommand,
  multiKeyCommand,
  type SessionCommand,
  singleKeyCommand,
} from './command.js';
import {
  type ExpiryFormat,
  MILLISECONDS,
  planExpire,
  planPersist,
  planTimeLeft,
  SECONDS,
  UNIX_MILLISECONDS,
  UNIX_SECONDS,
} from './expiry.js';
import { CROSS_SLOT_ERROR } from './key-view.js';
import { planAdd, planAddFloat, planBoundedAdd, planSubtract } from './numbers.js';
import type { KeyPlan, RemoteCommand } from './plan.js';
import { RENAME_COMMANDS } from './rename.js';
import { firstReply, OK, RedisError, type Reply } from './reply.js';
import { scriptCommands } from './script-commands.js';
import { serverCommands } from './server-commands.js';
import {
  planAppend,
  planConditionalDelete,
  planDeleteIf,
  planGet,
  planGetAndDelete,
  planGetAndExpire,
  planGetIfString,
  planGetRange,
  planGetSet,
  planMemoryUsage,
  planSet,
  planSetIfAbsent,
  planSetRange,
  planSetWithTtl,
  planStrlen,
  planType,
} from './strings.js';
import { helpOf, subcommandOf } from './subcommands.js';
import { lastOfEachKey, type ParsedCommand } from './transaction.js';

const sumReplies = (replies: readonly Reply[]): Reply =>
  replies.reduce<number>((total, reply) => total + Number(reply), 0);

/** Defines MSET, or MSETNX if `isNew`. Outside an atomic database MSETNX is limited to one key. */
function multiSetCommand(name: string, isNew: boolean): KeyCommand {
  const step: KeyCommand['step'] = (given, { atomic }): ParsedCommand => {
    if (given.length % 2 !== 0) throw wrongArity(name);
    const pairs = given.flatMap((key, at): KeyPlan[] => {
      if (at % 2 !== 0) return [];
      const value = given[at + 1];
      if (isNew) return [{ key, plan: planSetIfAbsent([key, value]) }];
      return [{ key, plan: { kind: 'write', next: { value, expiresAtMs: 0 }, reply: OK } }];
    });
    const plans = lastOfEachKey(pairs);
    if (isNew && plans.length > 1) {
      if (atomic === undefined) throw new RedisError(CROSS_SLOT_ERROR);
      if (plans.some(({ key }) => atomic.get(byteText(key)).value !== undefined)) return { plans: [], join: () => 0 };
    }
    return { plans, join: ([reply]) => reply };
  };
  return { kind: 'keys', name, arity: -3, flags: ['write', 'denyoom'], keys: [1, -1, 2], step };
}

/** Defines DEL or UNLINK. A key that is named several times is deleted and counted once. */
function multiDeleteCommand(name: string): KeyCommand {
  const command = multiKeyCommand(name, true, () => ({ kind: 'delete' }), sumReplies);
  return {
    ...command,
    step: (given, context) => {
      const { plans, join } = command.step(given, context);
      return { plans: lastOfEachKey(plans), join };
    },
  };
}

/** Defines EXPIRE or a relative. With a condition it runs at the proposer, where no writer of a busy key can starve it. */
function expireCommand(name: string, form: ExpiryFormat): KeyCommand {
  return keyCommand(name, -3, true, [1, 1, 1], (given, { nowMs, hasCollections }) => {
    const plan = planExpire(given, form, nowMs, name);
    const isRemote = plan.kind === 'modify' && hasCollections === true;
    const remote = (): RemoteCommand => ({ words: [textBytes(name), ...given], isWrite: true, isOptional: true });
    return { plans: [{ key: given[0], plan: isRemote ? { ...plan, remote: remote() } : plan }], join: firstReply };
  });
}

/** MEMORY USAGE, which tools call for each key that they display. */
const MEMORY_COMMAND: KeyCommand = {
  kind: 'keys',
  name: 'memory',
  arity: -2,
  flags: ['readonly'],
  keys: [2, 2, 1],
  step: (given) => {
    if (subcommandOf('memory', given) === 'HELP') return { plans: [], join: () => helpOf('memory') };
    const [, key, ...options] = given;
    return { plans: [{ key, plan: planMemoryUsage(key, options) }], join: ([reply]) => reply };
  },
};

const KEY_COMMANDS: readonly Command[] = [
  singleKeyCommand('get', 2, false, planGet),
  singleKeyCommand('set', -3, true, planSet),
  singleKeyCommand('setnx', 3, true, planSetIfAbsent),
  singleKeyCommand('setex', 4, true, (given, nowMs, name) => planSetWithTtl(given, SECONDS, nowMs, name)),
  singleKeyCommand('psetex', 4, true, (given, nowMs, name) => planSetWithTtl(given, MILLISECONDS, nowMs, name)),
  singleKeyCommand('getset', 3, true, planGetSet),
  singleKeyCommand('getdel', 2, true, planGetAndDelete),
  singleKeyCommand('getex', -2, true, planGetAndExpire),
  singleKeyCommand('append', 3, true, planAppend),
  singleKeyCommand('strlen', 2, false, planStrlen),
  singleKeyCommand('getrange', 4, false, planGetRange),
  singleKeyCommand('substr', 4, false, planGetRange),
  singleKeyCommand('setrange', 4, true, planSetRange),
  singleKeyCommand('incr', 2, true, () => planAdd(1n)),
  singleKeyCommand('decr', 2, true, () => planAdd(-1n)),
  singleKeyCommand('incrby', 3, true, ([, amount]) => planAdd(integerOf(amount))),
  singleKeyCommand('decrby', 3, true, ([, amount]) => planSubtract(integerOf(amount))),
  singleKeyCommand('incrbyfloat', 3, true, planAddFloat),
  singleKeyCommand('increx', -2, true, planBoundedAdd),
  singleKeyCommand('delex', -2, true, planDeleteIf),
  singleKeyCommand('delifeq', 3, true, ([, value]) => planConditionalDelete({ kind: 'value', value })),
  singleKeyCommand('type', 2, false, planType),
  expireCommand('expire', SECONDS),
  expireCommand('pexpire', MILLISECONDS),
  expireCommand('expireat', UNIX_SECONDS),
  expireCommand('pexpireat', UNIX_MILLISECONDS),
  singleKeyCommand('persist', 2, true, () => planPersist((_content, isExpiryRemoved) => (isExpiryRemoved ? 1 : 0))),
  singleKeyCommand('ttl', 2, false, (_given, nowMs) => planTimeLeft(SECONDS, nowMs)),
  singleKeyCommand('pttl', 2, false, (_given, nowMs) => planTimeLeft(MILLISECONDS, nowMs)),
  singleKeyCommand('expiretime', 2, false, (_given, nowMs) => planTimeLeft(UNIX_SECONDS, nowMs)),
  singleKeyCommand('pexpiretime', 2, false, (_given, nowMs) => planTimeLeft(UNIX_MILLISECONDS, nowMs)),
  multiKeyCommand('mget', false, planGetIfString, (replies) => replies),
  multiKeyCommand('exists', false, () => ({ kind: 'exists' }), sumReplies),
  multiKeyCommand('touch', false, () => ({ kind: 'exists' }), sumReplies),
  multiDeleteCommand('del'),
  multiDeleteCommand('unlink'),
  multiSetCommand('mset', false),
  multiSetCommand('msetnx', true),
  MEMORY_COMMAND,
  ...RENAME_COMMANDS,
  ...COLLECTION_COMMANDS,
];

function sessionCommand(name: string, arity: number): SessionCommand {
  return { kind: 'session', name, arity, flags: ['noscript', 'fast'], keys: [0, 0, 0] };
}

const SESSION_COMMANDS: readonly Command[] = [
  sessionCommand('auth', -2),
  sessionCommand('hello', -1),
  sessionCommand('quit', -1),
  sessionCommand('reset', 1),
  sessionCommand('select', 2),
  sessionCommand('client', -2),
  sessionCommand('slowlog', -2),
  sessionCommand('readonly', 1),
  sessionCommand('readwrite', 1),
  sessionCommand('multi', 1),
  sessionCommand('exec', 1),
  sessionCommand('discard', 1),
  sessionCommand('watch', -2),
  sessionCommand('unwatch', 1),
  sessionCommand('subscribe', -2),
  sessionCommand('psubscribe', -2),
  sessionCommand('unsubscribe', -1),
  sessionCommand('punsubscribe', -1),
  sessionCommand('ssubscribe', -2),
  sessionCommand('sunsubscribe', -1),
  sessionCommand('pubsub', -2),
];

/** All commands, by lower-case name. */
export const COMMANDS: ReadonlyMap<string, Command> = new Map(
  [...KEY_COMMANDS, ...scriptCommands(() => COMMANDS), ...serverCommands(() => COMMANDS), ...SESSION_COMMANDS].map(
    (command) => [command.name, command],
  ),
);

export const findCommand: FindCommand = commandFinder(() => COMMANDS);

/** Whether the command with this name only reads keys. */
export function isReadOnlyCommand(name: Uint8Array): boolean {
  return findCommand(name)?.flags.includes('readonly') === true;
}
