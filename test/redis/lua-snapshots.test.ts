import test from 'ava';
import { readLua } from '../../src/platform/lua-file.js';
import { FUEL_UNLIMITED } from '../../src/redis/lua/fuel.js';
import { compileLua } from '../../src/redis/lua/lua-program.js';
import { ScriptMachine } from '../../src/redis/lua/script-machine.js';

test('scripts that run out of steps leave nothing on the C stack, where it would damage later scripts', (t) => {
  const machine = new ScriptMachine(compileLua(readLua()));
  const argument = 'a'.repeat(60_000);
  const run = (source: string, given: string[], steps: number): unknown => {
    const script = { source: Buffer.from(source), sha: '' };
    const call = { keys: [], arguments: given, isReadOnly: false };
    return machine.run({ script, call, seed: 1, wantsCompiled: false }, () => null, steps).reply;
  };
  // Each call of gsub has a buffer on the C stack, so that a few hundred of these scripts would fill it.
  const deep = "local function f(n) while n == 0 do end string.gsub('a', 'a', function() f(n - 1) end) end f(30)";

  for (let count = 0; count < 400; count++) {
    t.throws(() => run(deep, [], 20_000), { message: 'unreachable' });
    t.true(argument === run('return ARGV[1]', [argument], FUEL_UNLIMITED), `after ${count}`);
  }
});
