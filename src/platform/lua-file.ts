import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';

const require = createRequire(import.meta.url);

/** Lua 5.1 as WebAssembly. The bundler puts it beside the program; without a bundle it comes from its package. */
export function readLua(): Uint8Array {
  const beside = fileURLToPath(new URL('./lua.wasm', import.meta.url));
  return readFileSync(existsSync(beside) ? beside : require.resolve('wasmoon-lua5.1/dist/liblua5.1.wasm'));
}
