import test from 'ava';
import { ALL_PORTS } from '../../../src/redis/commands/core/command-facts.js';
import { commandsAt } from '../../../src/redis/commands/table.js';
import { HEADS, KEY_OF_EACH_TYPE, oddCommand } from '../../harness/fuzz/odd-commands.js';
import { LOGINS, RedisVictim, respOf, STATES } from '../../harness/fuzz/redis-victim.js';
import { seededRandom } from '../../harness/support/seed.js';

for (const port of ALL_PORTS) {
  test(`no command causes an unexpected error at the ${port} port, in any state and with any arguments`, async (t) => {
    const random = seededRandom(port);
    const victim = new RedisVictim(1);
    const served = commandsAt(port).map(({ name }) => name);
    for (const [state, [enter, leave = []]] of Object.entries({ 'before the login': [[]], ...STATES })) {
      for (const login of LOGINS) await victim.send(port, [respOf([login, ...KEY_OF_EACH_TYPE])], 200);
      // A command may end or block its connection, so each has its own. In MULTI, one that is refused would abort the others.
      const inputs = HEADS.map((head) => {
        const [fitting, ...others] = [0, 1 + random.below(3), -1, 7].map((more) => oddCommand(head, more, random));
        const login = state === 'before the login' ? [] : [random.pick(LOGINS)];
        return respOf([...login, ...enter, fitting, ...leave, ...others.flatMap((one) => [...enter, one, ...leave])]);
      });
      const answers = await victim.send(port, inputs, 3000);
      await victim.checkNeighbour();
      if (state !== 'RESP2') continue;
      const known = HEADS.filter((_, at) => !answers[at].startsWith('+OK\r\n-ERR unknown command'));
      const names = new Set(known.map(({ words }) => words[0]));
      t.deepEqual([...names].sort(), served.sort(), 'the port knows exactly the commands that the table lists for it');
    }
  });
}
