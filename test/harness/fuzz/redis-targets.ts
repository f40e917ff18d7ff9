import { ALL_PORTS, type Port } from '../../../src/redis/commands/core/command-facts.js';
import { COMMAND_EXAMPLES } from '../../redis/support/command-examples.js';
import { SimRandom } from '../simulator/world/sim-random.js';
import type { FuzzTarget } from './fuzz.js';
import { mutated } from './mutate.js';
import { HEADS, KEY_OF_EACH_TYPE, oddCommand, oddWord } from './odd-commands.js';
import { LOGINS, RedisVictim, respOf, STATES } from './redis-victim.js';

/** After every n-th input, the cluster must serve another client. */
const CHECK_EVERY = 16;
/** A new cluster after this many inputs keeps the data small. */
const INPUTS_OF_CLUSTER = 256;
const COMMANDS_MAX = 12;
/** An input is sent together with variants of it, since reading the coverage costs far more than a command. */
const CONNECTIONS = 24;

/** An input is the JSON of a list of commands, since most changes of RESP's bytes would only break its lengths. */
const inputOf = (commands: readonly (readonly string[])[]): Uint8Array => Buffer.from(JSON.stringify(commands));
const commandsOf = (input: Uint8Array): string[][] => JSON.parse(Buffer.from(input).toString());

function changed(random: SimRandom, input: Uint8Array, other: Uint8Array): Uint8Array {
  const commands = commandsOf(input);
  for (let changes = 1 + random.below(3); changes > 0; changes--) {
    const at = random.below(commands.length);
    const words = commands[at];
    const options = HEADS.filter((head) => head.words[0] === words[0].toLowerCase()).flatMap((head) => head.options);
    const kind = random.below(8);
    if (kind === 0) commands.splice(at + random.below(2), 0, ...commandsOf(other));
    else if (kind === 1) commands.splice(at + 1, 0, oddCommand(random.pick(HEADS), random.below(3), random));
    else if (kind === 2) words.splice(1 + random.below(words.length), 1);
    else words.splice(1 + random.below(words.length), Number(kind > 4), oddWord(random, options));
  }
  return inputOf(commands.slice(0, COMMANDS_MAX));
}

function inSomeState(commands: readonly string[][], random: SimRandom): Uint8Array {
  const [enter, leave = []] = random.chance(0.5) ? [[]] : random.pick(Object.values(STATES));
  const login = random.chance(0.97) ? [random.pick(LOGINS)] : [];
  const before = respOf([...login, ...(random.chance(0.05) ? KEY_OF_EACH_TYPE : []), ...enter]);
  const own = respOf(commands);
  return Buffer.concat([before, random.chance(0.1) ? mutated(random, own, own) : own, respOf(leave)]);
}

/** No input at a Redis port, in any state of its connection, may cause an unexpected error or disturb other clients. */
function redisTarget(port: Port): FuzzTarget {
  let victim: RedisVictim;
  let inputs = 0;
  return {
    name: port === 'plain' ? 'redis' : port,
    corpus: () => {
      const random = new SimRandom(1);
      const examples = COMMAND_EXAMPLES.map(([lines]) => lines.replaceAll(/\b[RW](\d)\b/g, 'key$1').split(', '));
      return [
        ...HEADS.map((head) => inputOf([oddCommand(head, 0, random)])),
        ...(port === 'sentinel' ? [] : examples.map((lines) => inputOf(lines.map((line) => line.split(' '))))),
      ];
    },
    mutate: changed,
    run: async (input, random) => {
      if (inputs++ % INPUTS_OF_CLUSTER === 0) {
        victim = new RedisVictim(3, random.pick([true, 'open']));
        if (port !== 'sentinel' && random.chance(0.5)) victim.listenAt('n2');
      }
      const variants = Array.from({ length: CONNECTIONS - 1 }, () => changed(random, input, input));
      const sent = [input, ...variants].map((one) => inSomeState(commandsOf(one), random));
      await victim.send(port, sent, 60, random.pick(victim.cluster.names));
      if (inputs % CHECK_EVERY === 0) await victim.checkNeighbour();
    },
  };
}

export const redisTargets: readonly FuzzTarget[] = ALL_PORTS.map(redisTarget);
