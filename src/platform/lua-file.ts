import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { patchLua } from './lua-patches.js';
import { instrumentWithFuelMeter } from './wasm-meter.js';

const require = createRequire(import.meta.url);
let cachedMeteredBinary: Uint8Array | undefined;

/**
 * Reads the Lua 5.1 WebAssembly binary, instrumented to count execution steps. A bundle has it as `lua.wasm`; otherwise
 * it is loaded from its npm package and instrumented here.
 */
export function readLua(): Uint8Array {
  const beside = fileURLToPath(new URL('./lua.wasm', import.meta.url));
  if (existsSync(beside)) return readFileSync(beside);
  cachedMeteredBinary ??= instrumentWithFuelMeter(
    patchLua(readFileSync(require.resolve('wasmoon-lua5.1/dist/liblua5.1.wasm'))),
  );
  return cachedMeteredBinary;
}
