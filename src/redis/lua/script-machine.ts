import { createHash } from 'node:crypto';
import { TOO_LONG } from '../../collections/work.js';
import { RedisError, type Reply } from '../commands/core/reply.js';
import { type CallFromScript, type ScriptCall, WRITE_SCRIPT_IN_READ_ONLY_ERROR } from '../commands/core/scripts.js';
import { openBit } from './bit.js';
import { openCjson } from './cjson.js';
import { openCmsgpack } from './cmsgpack.js';
import { FUEL_COSTS, FUEL_PER_SECOND, FUEL_UNLIMITED } from './fuel.js';
import { LIBRARY_PRELUDE } from './library-prelude.js';
import { GLOBALS, type LuaProgram, type Pointer, startLua } from './lua-program.js';
import { LuaSnapshots } from './lua-snapshots.js';
import { LuaStack } from './lua-stack.js';
import { PRELUDE } from './prelude.js';
import { Rand48 } from './rand48.js';
import { protect, setReadOnly } from './read-only-tables.js';
import { pushReply, readWords } from './redis-call.js';
import { ReplyReader } from './reply-reader.js';
import type { CompiledScript, ScriptLog, ScriptRequest, ScriptResult, ScriptSource, Snapshot } from './script.js';
import { splitShebang } from './shebang.js';
import { openLibraries } from './standard-library.js';
import { openStruct } from './struct.js';

/** LUA_ERRRUN (lua.h): a runtime error, which has passed through the error handler. */
const LUA_ERRRUN = 2;
/** LUA_GCCOLLECT (lua.h). */
const LUA_GCCOLLECT = 2;
/** The first byte of Lua's bytecode. */
const BYTECODE_FIRST_BYTE = 0x1b;
/** The Lua stack index of the error handler that is passed to `lua_pcall`. */
const ERROR_HANDLER_INDEX = 1;

/** For the body of a library, which runs again wherever the library is compiled. */
const LIBRARY_FUEL_MAX: number = FUEL_PER_SECOND / 2;
const LINE_FEED = 0x0a;
/** A restore is cheaper than the collection that more garbage would begin. */
const GARBAGE_BYTES_MAX: number = 12 * 1024;
const LOG_LINES_MAX = 100;
const LOG_BYTES_MAX = 1024;
const NO_LOGS: readonly ScriptLog[] = [];
/** Memory limit of a script: enough to read the longest possible value, and little more. */
const MEMORY_BYTES_MAX: number = 160 * 1024 * 1024;
/** A compiled script is cached only if Lua's heap is at most this large; otherwise it is recompiled for each run. */
const COMPILED_BYTES_MAX: number = 1024 * 1024;

/**
 * A command changes its keys in place, so it must not overflow the stack. In the main thread, a script that has used this
 * much of Lua's C stack calls none.
 */
const C_STACK_BYTES_AT_CALL_MAX: number = 48 * 1024;

type Loaded = Pick<CompiledScript, 'writes' | 'functions'>;

interface RunningScript {
  readonly sha: string;
  readonly call: ScriptCall;
  readonly isReadOnly: boolean;
  readonly command: CallFromScript;
  /** The RESP version (2 or 3) that the script has chosen with `redis.setresp`. */
  version: number;
}

/** Runs scripts one at a time. Each starts from a snapshot of Lua's memory, unless it repeats the last, so no script can affect another. */
export class ScriptMachine {
  readonly #lua: LuaProgram;
  readonly #snapshots: LuaSnapshots;
  readonly #state: Pointer;
  /** Pointers to C strings in Lua's memory: "KEYS", "ARGV" and the names of chunks. */
  readonly #names: Readonly<Record<'keys' | 'arguments' | 'chunk' | 'library' | 'prelude', Pointer>>;
  readonly #globals: Pointer;
  /** The C functions with which a library is loaded. */
  readonly #forLibraries: Readonly<Record<'run' | 'protect' | 'setEnvironment', Pointer>>;
  /** Scratch memory at the far end of the C stack, which is unused whenever Lua calls JavaScript. */
  readonly #scratch: Pointer;
  /** The initial snapshot: Lua with its libraries and the prelude. */
  readonly #initialSnapshot: Snapshot;
  readonly #random: Rand48 = new Rand48();
  readonly #stackBase: Pointer;
  /** The budget with which the current run began. */
  #fuel = 0;
  /** The script that can run again without a restore. */
  #inPlace: CompiledScript | undefined;
  #running: RunningScript | undefined;
  #reply: Reply = null;
  #logs: readonly ScriptLog[] = NO_LOGS;

  /**
   * Starts a Lua interpreter from a `module` made by `compileLua`. If `mayGrowTo` refuses more memory, the script gets
   * a Lua error; if it throws, the exception propagates out of `run`.
   */
  constructor(module: object, mayGrowTo = (bytes: number): boolean => bytes <= MEMORY_BYTES_MAX) {
    const lua = startLua(module, mayGrowTo);
    this.#lua = lua;
    this.#snapshots = new LuaSnapshots(lua);
    this.#scratch = lua.emscripten_stack_get_end();
    this.#stackBase = lua.stackSave();
    const inMemory = (text: string): Pointer => {
      const at = lua.malloc(text.length + 1);
      lua.bytes.write(`${text}\0`, at);
      return at;
    };
    this.#names = {
      keys: inMemory('KEYS'),
      arguments: inMemory('ARGV'),
      chunk: inMemory('@user_script'),
      library: inMemory('@user_function'),
      prelude: inMemory('=redis'),
    };
    this.#state = lua.luaL_newstate();
    this.#globals = lua.lua_topointer(this.#state, GLOBALS);
    const main = this.#mainStack();
    this.#forLibraries = {
      run: main.register(this.#runLibraryBody),
      protect: main.register(protect),
      setEnvironment: main.register(({ state }) => lua.lua_setfenv(state, 1)),
    };
    this.#loadLibrariesAndPrelude();
    this.#initialSnapshot = this.#snapshots.takeSnapshot();
  }

  /** The size of Lua's memory, which scripts can grow and which never shrinks. */
  get memoryBytes(): number {
    return this.#lua.bytes.length;
  }

  /** How much fuel of its budget the last script left unused. */
  get fuelLeft(): number {
    return this.#lua.fuelLeft();
  }

  /**
   * Runs a script with a budget of `fuel`. Throws if it exceeds the budget or overflows the stack; the
   * interpreter remains usable afterwards.
   */
  run(request: ScriptRequest, command: CallFromScript, fuel: number): ScriptResult {
    this.#lua.allow(fuel);
    this.#fuel = fuel;
    try {
      return this.#run(request, command);
    } catch (error) {
      this.#snapshots.repairAfterTrap();
      throw error;
    } finally {
      this.#running = undefined;
      this.#reply = null;
      this.#logs = NO_LOGS;
    }
  }

  #run({ script, call, seed, wantsCompiled }: ScriptRequest, command: CallFromScript): ScriptResult {
    const isCompiled = 'snapshot' in script;
    const isInPlace = script === this.#inPlace;
    this.#inPlace = undefined;
    this.#lua.isSpoilt = false;
    if (!isInPlace) this.#snapshots.restore(isCompiled ? script.snapshot : this.#initialSnapshot);
    const loaded = isCompiled ? script : script.isLibrary ? this.#loadLibrary(script) : this.#compile(script);
    if (loaded instanceof RedisError) return { reply: loaded, logs: NO_LOGS, isValid: false, compiled: undefined };
    const compiled = isCompiled || !wantsCompiled ? undefined : this.#snapshotCompiled(script.sha, loaded);
    if (call === undefined) this.#reply = loaded.functions ?? null;
    else if (loaded.writes === true && call.isReadOnly) this.#reply = new RedisError(WRITE_SCRIPT_IN_READ_ONLY_ERROR);
    else {
      this.#running = {
        sha: script.sha,
        call,
        isReadOnly: call.isReadOnly || loaded.writes === false,
        command,
        version: 2,
      };
      this.#random.setState(seed);
      // The call takes copies of its function and argument, so that it can be repeated.
      this.#lua.lua_pushvalue(this.#state, -2);
      this.#lua.lua_pushvalue(this.#state, -2);
      const status = this.#lua.lua_pcall(this.#state, 1, 0, ERROR_HANDLER_INDEX);
      if (status === 0 && isCompiled && this.#hasLeftOnlyGarbage(script)) this.#inPlace = script;
      // Other errors, such as lack of memory, bypass the handler and so lack the prefix.
      if (status !== 0) this.#reply = new RedisError(`${status === LUA_ERRRUN ? '' : 'ERR '}${this.#errorMessage()}`);
    }
    return { reply: this.#reply, logs: this.#logs, isValid: true, compiled };
  }

  /** All globals are read-only, and only a library has variables that outlive a call. */
  #hasLeftOnlyGarbage({ functions, snapshot }: CompiledScript): boolean {
    return (
      functions === null && !this.#lua.isSpoilt && this.#snapshots.heapBytes <= snapshot.heap.length + GARBAGE_BYTES_MAX
    );
  }

  /** Compiles a script and pushes it onto the Lua stack as a function. Returns its `#!lua` write flag, or the error. */
  #compile({ source }: ScriptSource): Loaded | RedisError {
    const parts = splitShebang(source);
    if (parts instanceof RedisError) return parts;
    // Bytecode could do things that no source code can.
    if (parts.code[0] === BYTECODE_FIRST_BYTE) return new RedisError('ERR a script is text');
    const problem = this.#mainStack().load(parts.code, this.#names.chunk);
    return problem === undefined ? parts : new RedisError(`ERR Error compiling script (new function): ${problem}`);
  }

  /** Compiles a library, runs its body, and pushes the table of its functions. */
  #loadLibrary({ source }: ScriptSource): Loaded | RedisError {
    const lua = this.#lua;
    lua.lua_pushcclosure(this.#state, this.#forLibraries.run, 0);
    // From the line break on, so that it cannot be bytecode, and lines keep their numbers.
    const problem = this.#mainStack().load(source.subarray(source.indexOf(LINE_FEED)), this.#names.library);
    if (problem !== undefined) return new RedisError(`ERR Error compiling function: ${problem}`);
    const failure = (why: string): RedisError => new RedisError(`ERR Error registering functions: ERR ${why}`);
    const withheld = Math.max(0, lua.fuelLeft() - LIBRARY_FUEL_MAX);
    lua.spend(withheld);
    try {
      const status = lua.lua_pcall(this.#state, 1, 1, 0);
      lua.spend(-withheld);
      return status === 0 ? { writes: undefined, functions: this.#reply } : failure(this.#errorMessage());
    } catch (error) {
      if (withheld === 0 || lua.fuelLeft() >= 0) throw error;
      this.#snapshots.repairAfterTrap();
      lua.allow(withheld);
      return failure('FUNCTION LOAD timeout');
    }
  }

  /** Called by Lua with the compiled body of a library. The description of its functions becomes the reply. */
  readonly #runLibraryBody = (stack: LuaStack): number => {
    const { lua, state } = stack;
    if (stack.load(Buffer.from(LIBRARY_PRELUDE), this.#names.prelude) !== undefined) lua.lua_error(state);
    lua.lua_insert(state, 1);
    lua.lua_pushcclosure(state, this.#forLibraries.protect, 0);
    lua.lua_pushcclosure(state, this.#forLibraries.setEnvironment, 0);
    lua.lua_call(state, 3, 2);
    this.#reply = new ReplyReader(stack, 2).pop();
    return 1;
  };

  #snapshotCompiled(sha: string, { writes, functions = null }: Loaded): CompiledScript | undefined {
    if (this.#snapshots.heapBytes > COMPILED_BYTES_MAX) return undefined;
    // Otherwise each run might begin just before the same garbage collection.
    this.#lua.lua_gc(this.#state, LUA_GCCOLLECT, 0);
    return { sha, writes, functions, snapshot: this.#snapshots.takeSnapshot() };
  }

  /** The running script. Only for callbacks, which run only while there is one. */
  get #runningScript(): RunningScript {
    return this.#running as RunningScript;
  }

  #mainStack(): LuaStack {
    return new LuaStack(this.#lua, this.#state, this.#scratch);
  }

  #errorMessage(): string {
    return this.#mainStack().textAt(-1, 'utf8');
  }

  #loadLibrariesAndPrelude(): void {
    const lua = this.#lua;
    const main = this.#mainStack();
    const problem = main.load(Buffer.from(PRELUDE), this.#names.prelude);
    if (problem !== undefined) throw new Error(problem);
    // In this order the libraries fill the gaps that compiling has left, and snapshots are smaller.
    lua.lua_gc(main.state, LUA_GCCOLLECT, 0);
    openLibraries(lua, main, this.#random);
    for (const open of [openBit, openCjson, openCmsgpack, openStruct]) open(main);
    lua.lua_settop(main.state, 1);
    for (const raises of [true, false]) {
      main.push('string');
      lua.lua_rawget(main.state, GLOBALS);
      main.pushField('format');
      lua.lua_remove(main.state, -2);
      main.pushFunction((stack) => this.#redisCall(stack, raises), 1);
    }
    for (const callback of [luaSha1Hex, this.#log, this.#setVersion, this.#pushName, this.#clock, protect])
      main.pushFunction(callback);
    if (lua.lua_pcall(main.state, main.size - 1, 1, 0) !== 0) throw new Error(this.#errorMessage());
    main.pushFunction(this.#callCompiledScript);
    lua.lua_gc(main.state, LUA_GCCOLLECT, 0);
  }

  /**
   * Called by Lua with the compiled script, or the functions of a library: passes keys and arguments, runs it and reads its reply. It
   * runs inside `lua_pcall`, since each of these can raise a Lua error.
   */
  readonly #callCompiledScript = (stack: LuaStack): number => {
    const { lua, state } = stack;
    const { call } = this.#runningScript;
    if (call.functionName !== undefined) stack.pushField(call.functionName);
    pushReply(stack, call.keys, 2);
    pushReply(stack, call.arguments, 2);
    if (call.functionName === undefined) {
      setReadOnly(lua, this.#globals, false);
      lua.lua_setfield(state, GLOBALS, this.#names.arguments);
      lua.lua_setfield(state, GLOBALS, this.#names.keys);
      setReadOnly(lua, this.#globals, true);
    }
    lua.lua_call(state, call.functionName === undefined ? 0 : 2, 1);
    this.#reply = new ReplyReader(stack, this.#runningScript.version).pop();
    return 0;
  };

  /**
   * Implements `redis.call` and `redis.pcall`. If `raises`, a command's error is raised in Lua rather than returned.
   */
  #redisCall(stack: LuaStack, raises: boolean): number {
    const { isReadOnly, command, version } = this.#runningScript;
    if (this.#fuel !== FUEL_UNLIMITED && this.#stackBase - stack.lua.stackSave() > C_STACK_BYTES_AT_CALL_MAX)
      throw TOO_LONG;
    const words = readWords(stack);
    const reply = words instanceof RedisError ? words : command(words, isReadOnly);
    pushReply(stack, reply, version);
    if (!(reply instanceof RedisError)) return 1;
    stack.lua.spend(FUEL_COSTS.failedCommand);
    return raises ? stack.lua.lua_error(stack.state) : 1;
  }

  readonly #log = (stack: LuaStack): number => {
    if (this.#logs.length === LOG_LINES_MAX) return 0;
    stack.lua.spend(FUEL_COSTS.logLine);
    const message = Buffer.from(stack.bytesAt(2).subarray(0, LOG_BYTES_MAX)).toString();
    this.#logs = [...this.#logs, { level: stack.numberAt(1), message }];
    return 0;
  };

  readonly #setVersion = (stack: LuaStack): number => {
    this.#runningScript.version = stack.numberAt(1);
    return 0;
  };

  /** `os.clock`: the seconds of work so far, from the counted fuel. */
  readonly #clock = (stack: LuaStack): number => {
    stack.push((this.#fuel - stack.lua.fuelLeft()) / FUEL_PER_SECOND);
    return 1;
  };

  readonly #pushName = (stack: LuaStack): number => {
    const { call, sha } = this.#runningScript;
    stack.push(call.functionName ?? sha);
    return 1;
  };
}

function luaSha1Hex(stack: LuaStack): number {
  if (stack.size !== 1) stack.raise('ERR wrong number of arguments');
  const bytes = stack.bytesAt(1);
  stack.lua.spend(FUEL_COSTS.hash + bytes.length * FUEL_COSTS.hashedByte);
  stack.push(createHash('sha1').update(bytes).digest('hex'));
  return 1;
}
