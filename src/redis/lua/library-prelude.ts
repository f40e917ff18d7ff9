import { FUNCTION_FLAGS } from '../commands/core/scripts.js';

/**
 * Lua code that runs the body of a library, which sees nothing but a part of `redis`. Its functions later see all
 * globals. Error messages are those of Valkey.
 *
 * It receives the compiled body and two callbacks. It returns the functions by name, and a list with the name,
 * description and flags of each.
 */
export const LIBRARY_PRELUDE: string = `
local body, protect, setEnvironment = ...
local FLAGS = { ${FUNCTION_FLAGS.map((flag) => `'${flag}'`).join(', ')} }
local NAME = 'server.register_function'
local TYPES = { function_name = 'string', description = 'string', callback = 'function', flags = 'table' }
local callbacks, described, isLoading = {}, {}, true

local function check(holds, problem) if not holds then error(problem, 0) end end
local function textOf(value) return type(value) == 'number' and tostring(value) or value end

local function namedArguments(args)
  check(type(args) == 'table',
    'calling ' .. NAME .. ' with a single argument is only applicable to Lua table (representing named arguments).')
  local named = {}
  for key, value in pairs(args) do
    key, value = tostring(key):lower(), textOf(value)
    check(TYPES[key], 'unknown argument given to ' .. NAME)
    check(key ~= 'flags' or type(value) == 'table',
      'flags argument to ' .. NAME .. ' must be a table representing function flags')
    check(type(value) == TYPES[key], key .. ' argument given to ' .. NAME .. ' must be a ' .. TYPES[key])
    named[key] = value
  end
  check(named.function_name, NAME .. ' must get a function name argument')
  check(named.callback, NAME .. ' must get a callback argument')
  return named.function_name, named.callback, named.description, named.flags
end

local function sortedFlags(args)
  local left, sorted = {}, {}
  for _, flag in ipairs(args) do left[tostring(flag):lower()] = true end
  for _, flag in ipairs(FLAGS) do
    if left[flag] then sorted[#sorted + 1], left[flag] = flag, nil end
  end
  check(next(left) == nil, 'unknown flag given')
  return sorted
end

local api = { log = redis.log }
for key, value in pairs(redis) do
  if key:find('^LOG_') or key:find('^REDIS_') then api[key] = value end
end
function api.register_function(...)
  check(isLoading, NAME .. ' can only be called on FUNCTION LOAD command')
  local count, name, callback, description, flags = select('#', ...), ...
  check(count == 1 or count == 2, 'wrong number of arguments to ' .. NAME)
  if count == 1 then name, callback, description, flags = namedArguments(name) end
  name = textOf(name)
  check(type(name) == 'string', 'first argument to ' .. NAME .. ' must be a string')
  check(type(callback) == 'function', 'second argument to ' .. NAME .. ' must be a function')
  callbacks[name] = callback
  described[#described + 1] = { name, description or false, sortedFlags(flags or {}) }
end

local function strict(fields) return protect(setmetatable(fields, getmetatable(_G)), true) end
local environment = strict({ redis = strict(api), server = api })
setEnvironment(body, environment)
body()
isLoading = false
protect(environment, false)
for key, value in pairs(_G) do environment[key] = value end
environment.KEYS, environment.ARGV = nil
protect(environment, true)
return callbacks, described
`;
