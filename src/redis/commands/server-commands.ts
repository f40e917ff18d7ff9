import { byteText, type Message } from '@memdb/protocol';
import { DATABASES } from '../../model/database-prefix.js';
import { ALL_KEYS_COMMANDS } from './all-keys.js';
import { type Arguments, integerOf, optionOf, wrongArity } from './arguments.js';
import { type Command, type Fields, keylessCommand, type ServerCommand, type ServerContext } from './command.js';
import { describeCommands } from './command-info.js';
import { nameMatcher } from './glob.js';
import { OK, RedisError, type Reply, Status, VerbatimReply } from './reply.js';
import { helpOf, subcommandOf } from './subcommands.js';

export function serverCommand(name: string, arity: number, run: ServerCommand['run'], flag = 'fast'): Command {
  return { kind: 'server', name, arity, flags: [flag], keys: [0, 0, 0], isAboutAllKeys: false, run };
}

function publishCommand(name: string, isSharded: boolean): ServerCommand {
  const messageOf = ([channel, payload]: Arguments): Message => ({ channel, payload, isSharded });
  const run: ServerCommand['run'] = (given, { database }) => database.publish(messageOf(given));
  return {
    kind: 'server',
    name,
    arity: 3,
    flags: ['pubsub', 'fast'],
    keys: [0, 0, 0],
    isAboutAllKeys: false,
    run,
    messageOf,
  };
}

/** Defines the commands that take no key, such as PING and INFO. `commands` returns the full command table. */
export function serverCommands(commands: () => ReadonlyMap<string, Command>): readonly Command[] {
  return [
    keylessCommand('ping', -1, ([text, ...more]) => {
      if (more.length > 0) throw wrongArity('ping');
      return text ?? new Status('PONG');
    }),
    keylessCommand('echo', 2, ([text]) => text),
    keylessCommand('time', 1, (_given, { nowMs }) => {
      const microseconds = Math.round((nowMs % 1000) * 1000);
      return [`${Math.floor(nowMs / 1000)}`, `${microseconds}`];
    }),
    ...ALL_KEYS_COMMANDS,
    publishCommand('publish', false),
    publishCommand('spublish', true),
    serverCommand('wait', 3, ([replicas, timeout]) => {
      integerOf(replicas);
      if (integerOf(timeout, 'ERR timeout is not an integer or out of range') < 0n)
        throw new RedisError('ERR timeout is negative');
      // An acknowledged write is on a majority already; further replicas are not counted.
      return 0;
    }),
    serverCommand('role', 1, () => ['master', 0, []]),
    serverCommand('info', -1, (given, context) => new VerbatimReply(infoText(given, context))),
    serverCommand('config', -2, runConfigCommand, 'admin'),
    serverCommand('command', -1, (given) => describeCommands(given, commands())),
  ];
}

function infoText(given: Arguments, { facts }: ServerContext): string {
  const wanted = given.map(optionOf);
  const isAll = wanted.length === 0 || wanted.some((name) => ['ALL', 'DEFAULT', 'EVERYTHING'].includes(name));
  const sections = Object.entries(facts()).filter(([name]) => isAll || wanted.includes(name.toUpperCase()));
  const lines = sections.map(([name, fields]) => {
    const texts = Object.entries(fields()).map(([field, value]) => `${field}:${value}\r\n`);
    return `# ${name}\r\n${texts.join('')}`;
  });
  return lines.join('\r\n');
}

/** Settings that tools read with CONFIG GET when they start, and that are the same everywhere. */
const FIXED_SETTINGS: Fields = {
  save: '',
  databases: DATABASES,
  timeout: 0,
  'replica-read-only': 'yes',
  'notify-keyspace-events': 'AKE',
};

function runConfigCommand(given: Arguments, { settings }: ServerContext): Reply {
  const subcommand = subcommandOf('config', given);
  if (subcommand === 'HELP') return helpOf('config');
  const [, ...patterns] = given;
  if (subcommand === 'SET') {
    // Programs enable notifications before they subscribe. Here notifications are always on.
    const [name, value] = patterns.map(byteText);
    const isOn = name.toLowerCase() === 'notify-keyspace-events' && /^[AKEg$xelshztd]+$/.test(value);
    if (isOn && patterns.length === 2) return OK;
    throw new RedisError('ERR MemDB is configured in /etc/memdb, and settings of the cluster by memdb setting');
  }
  const matchers = patterns.map(nameMatcher);
  const matching = Object.entries({ ...FIXED_SETTINGS, ...settings() }).filter(([name]) =>
    matchers.some((one) => one(name)),
  );
  return new Map(matching.map(([name, value]) => [name, `${value}`]));
}
