import { REDIS_VERSION } from '../commands/core/redis-version.js';

const [MAJOR, MINOR, PATCH] = REDIS_VERSION.split('.').map(Number);

/**
 * Lua code that sets up the environment of scripts. It adds the table `redis`, and removes the functions that read
 * files or print. All its tables are read-only. Error messages are those of Redis.
 *
 * It receives the callbacks of `ScriptMachine`, and returns an error handler.
 */
export const PRELUDE: string = String.raw`
local call, tryCall, sha1hex, log, setVersion, nameOf, clock, protect = ...
local error, find, pcall, select, sub, tostring, type = error, string.find, pcall, select, string.sub, tostring, type
local globals = _G
local concat, floor, match, tonumber = table.concat, math.floor, string.match, tonumber
dofile, getfenv, loadfile, newproxy, print, setfenv = nil
KEYS, ARGV = false, false
os = { clock = clock }

-- Bytecode could do things that no source code can. After a space it is a syntax error.
local compile = loadstring
function loadstring(text, name)
  if type(text) == 'string' and sub(text, 1, 1) == '\27' then return compile(' ' .. text, name or text) end
  return compile(text, name)
end
-- No Lua code runs while the compiler does, since a garbage collection would free what that still uses.
function load(read, name)
  local pieces = {}
  while true do
    local done, piece = pcall(read)
    if not done then return nil, piece end
    if piece == nil or piece == '' then return loadstring(concat(pieces), name or '=(load)') end
    pieces[#pieces + 1] = piece
  end
end

local function fail(text) error({ err = 'ERR ' .. text }) end

local WRONG_ARGUMENTS = 'ERR wrong number or type of arguments'

redis = {
  REDIS_VERSION = '${REDIS_VERSION}', REDIS_VERSION_NUM = ${(MAJOR << 16) | (MINOR << 8) | PATCH},
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REPL_NONE = 0, REPL_AOF = 1, REPL_REPLICA = 2, REPL_SLAVE = 2, REPL_ALL = 3,
  log = function(level, ...)
    local words = {}
    for index = 1, select('#', ...) do
      local word = select(index, ...)
      if type(word) == 'string' or type(word) == 'number' then words[#words + 1] = word end
    end
    log(level, concat(words, ' '))
  end,
  sha1hex = sha1hex,
  call = call,
  pcall = tryCall,
  status_reply = function(text) return type(text) == 'string' and { ok = text } or { err = WRONG_ARGUMENTS } end,
  error_reply = function(text)
    if type(text) ~= 'string' then return { err = WRONG_ARGUMENTS } end
    if sub(text, 1, 1) == '-' then text = sub(text, 2) end
    local code, message = match(text, '^(.-) (.*)$')
    return { err = (code or 'ERR') .. ' ' .. match(message or text, '^[\r\n]*(.-)[\r\n]*$') }
  end,
  setresp = function(...)
    if select('#', ...) ~= 1 then fail('redis.setresp() requires one argument.') end
    local version = floor(tonumber((...)) or 0)
    if version ~= 2 and version ~= 3 then fail('RESP version must be 2 or 3.') end
    setVersion(version)
  end,
  -- MemDB replicates the effects of every write, whatever a script asks for.
  replicate_commands = function() return true end,
  set_repl = function(...)
    if select('#', ...) ~= 1 then fail('redis.set_repl() requires one argument.') end
    local flags = tonumber((...)) or 0
    if flags <= -1 or flags >= 4 then
      fail('Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.')
    end
  end,
  -- As in Redis outside its debugger.
  breakpoint = function() return false end,
  debug = function() end,
  acl_check_cmd = function() fail('MemDB lacks redis.acl_check_cmd, since it has no ACL') end,
}

-- A command's error travels as a table, but a script that catches it gets text.
local function caught(done, ...)
  local problem = ...
  if not done and type(problem) == 'table' and type(problem.err) == 'string' then return done, problem.err end
  return done, ...
end
globals.pcall = function(...) return caught(pcall(...)) end

server = redis

setmetatable(globals, protect({
  __index = function(_, name)
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end,
}, true))
protect(getmetatable(''), true)
for _, value in pairs(globals) do
  if type(value) == 'table' then protect(value, true) end
end

return function(problem)
  local text = (type(problem) == 'table' and problem.err or 'ERR ' .. tostring(problem)) .. ' script: ' .. nameOf()
  for level = 2, 20 do
    local _, at = pcall(error, '', level)
    if find(at, '^user_') then return text .. ', on @' .. sub(at, 1, -3) .. '.' end
  end
  return text
end
`;
