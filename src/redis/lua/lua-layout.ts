/**
 * Where Lua 5.1 keeps things in its memory (lstate.h, lobject.h), in words of 32 bits. Reading them there is several times
 * as fast as a call into WebAssembly.
 */

/** `lua_State`: the addresses of the first free slot of its stack, and of the running function's first slot. */
export const STATE_TOP = 2;
export const STATE_BASE = 3;
/** `TValue`, a slot: a double or an address, and then the type. */
export const VALUE_TYPE = 2;
export const VALUE_BYTES = 16;
/** `TString`. */
export const STRING_HASH = 2;
export const STRING_LENGTH = 3;
export const STRING_BYTES = 4;
