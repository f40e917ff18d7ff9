import test from 'ava';
import { HotPathRewrites } from '../../scripts/hot-path-rewrites.js';

const rewritten = (code: string, exported?: Record<string, unknown>): Promise<string> =>
  new HotPathRewrites().apply(code, async () => exported);

test('integer members of imported enumerations are inlined, and nothing else', async (t) => {
  const exported = { Opcode: { get: 16, name: 'x' }, Clock: Object.assign(() => {}, { now: 1 }), state: { size: 1 } };
  const head = "import { Opcode, Clock, state } from './é.js';\n";
  const others = "Opcode.name, Opcode[get], Opcode.other, a.Opcode.get, Clock.now, state.size, 'Opcode.get'";
  t.is(await rewritten(`${head}f(Opcode.get, ${others});`, exported), `${head}f((16), ${others});`);
  t.is(await rewritten(`${head}f(Opcode.get);`), `${head}f(Opcode.get);`, 'of a package');
});

test('private methods become ordinary ones that a subclass does not override, and private fields stay hidden', async (t) => {
  const code = await rewritten(`
    class Base { #secret = 1; #name() { return 'base'; } get #two() { return 2; } base() { return [this.#name(), this.#two]; } }
    class Derived extends Base {
      #name() { return 'derived'; }
      derived() { return [this.#name(), new (class { #name = 'inner'; read() { return this.#name; } })().read()]; }
    }
    const made = new Derived();
    export default [...made.base(), ...made.derived(), JSON.stringify(made)];`);
  t.deepEqual(code.match(/#\w+/g), ['#secret', '#name', '#name']);
  const module = await import(`data:text/javascript,${encodeURIComponent(code)}`);
  t.deepEqual(module.default, ['base', 2, 'derived', 'inner', '{}']);
});
