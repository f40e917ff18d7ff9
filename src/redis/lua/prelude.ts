/**
 * Lua code that sets up the environment of scripts. It adds the table `redis`, and removes the functions that load
 * code, print, or inspect the interpreter. Error messages are those of Redis.
 *
 * It receives the callbacks of `ScriptMachine`, and returns an error handler and a function that runs a script.
 */
export const PRELUDE: string = String.raw`
local fetch, command, sha1hex, log, answer = ...
local error, find, format, loadstring, pcall, rawset, select, sub, tostring, type, unpack =
  error, string.find, string.format, loadstring, pcall, rawset, select, string.sub, tostring, type, unpack
local globals = _G
local sha

for _, name in ipairs({
  'collectgarbage', 'dofile', 'gcinfo', 'getfenv', 'load', 'loadfile', 'loadstring', 'newproxy', 'print', 'setfenv'
}) do globals[name] = nil end

local function ask(...)
  local given, count = { ... }, select('#', ...)
  if count == 0 then return { err = 'ERR Please specify at least one argument for this redis lib call' } end
  for index = 1, count do
    local kind = type(given[index])
    if kind == 'number' then
      given[index] = format('%.17g', given[index])
    elseif kind ~= 'string' then
      return { err = 'ERR Lua redis lib command arguments must be strings or integers' }
    end
  end
  return command(unpack(given, 1, count))
end

redis = {
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  log = log,
  sha1hex = sha1hex,
  pcall = ask,
  call = function(...)
    local reply = ask(...)
    if type(reply) == 'table' and reply.err then error(reply) end
    return reply
  end,
  status_reply = function(text) return { ok = text } end,
  error_reply = function(text)
    if sub(text, 1, 1) == '-' then text = sub(text, 2) end
    return { err = find(text, ' ', 1, true) and text or 'ERR ' .. text }
  end,
  -- Scripts call this before they ask for the time. MemDB only ever replicates effects.
  replicate_commands = function() return true end,
}

-- A command's error travels as a table, but a script that catches it gets text.
local function caught(done, problem, ...)
  if not done and type(problem) == 'table' and problem.err then return done, problem.err end
  return done, problem, ...
end
globals.pcall = function(...) return caught(pcall(...)) end

setmetatable(globals, {
  __index = function(_, name)
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end,
  __newindex = function() error('Attempt to modify a readonly table', 2) end,
})

local function inWords(problem)
  local text = type(problem) == 'table' and problem.err or 'ERR ' .. tostring(problem)
  for level = 2, 20 do
    local _, at = pcall(error, '', level)
    if find(at, '^user_script') then return text .. ' script: ' .. sha .. ', on @' .. sub(at, 1, -3) .. '.' end
  end
  return text .. ' script: ' .. sha
end

return inWords, function()
  local source, keys, arguments
  source, sha, keys, arguments = fetch()
  -- Refuse bytecode, which could do things that no source code can.
  if find(source, '^\27') then return answer({ err = 'ERR a script is text' }) end
  local chunk, problem = loadstring(source, '@user_script')
  if not chunk then return answer({ err = 'ERR Error compiling script (new function): ' .. problem }) end
  if not keys then return answer(nil) end
  rawset(globals, 'KEYS', keys)
  rawset(globals, 'ARGV', arguments)
  answer((chunk()))
end
`;
