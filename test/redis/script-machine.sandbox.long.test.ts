import test from 'ava';
import { runScript } from './support/run-script.js';

const run = (script: string): unknown => runScript(script).reply;

test('a script cannot access files, run programs or load bytecode', (t) => {
  for (const name of ['io', 'package', 'debug', 'require', 'module', 'js', 'process', 'globalThis']) {
    t.regex(`${run(`return ${name}`)}`, new RegExp(`nonexistent global variable '${name}'`), name);
  }
  for (const name of ['loadfile', 'dofile', 'print', 'getfenv', 'setfenv']) {
    t.regex(`${run(`return ${name}('return 1')`)}`, new RegExp(`nonexistent global variable '${name}'`), name);
  }
  t.deepEqual(run('return {next(os), (next(os, "clock"))}'), ['clock']);
  for (const load of ['loadstring(code[2])', 'load(function() return table.remove(code) end)'])
    t.regex(`${run(`local code = {'', string.dump(function() end)} return select(2, ${load})`)}`, /unexpected symbol/);
  const found = run(`
    local seen, found = {}, {}
    local function walk(value, path)
      if type(value) == 'userdata' and value ~= cjson.null then found[#found + 1] = path end
      if type(value) == 'table' and not seen[value] then
        seen[value] = true
        for key, item in pairs(value) do walk(key, path .. '.key') walk(item, path .. '.' .. tostring(key)) end
        walk(getmetatable(value), path .. ':meta')
      end
    end
    walk(_G, 'G') walk(getmetatable(''), 'text')
    return found`);
  t.deepEqual(found, [], 'nothing that Lua finds is an object of JavaScript');
  t.is(run('\u001bLua'), '-ERR a script is text');
});

test('the Lua environment is read-only, also after a garbage collection', (t) => {
  const changes = [
    "rawset(_G, 'left', 1)",
    'string.rep = nil',
    'redis = 1',
    'KEYS = {}',
    "getmetatable('').__index = nil",
  ];
  for (const change of [
    ...changes,
    'setmetatable(cjson, {})',
    'table.insert(bit, 1)',
    'getmetatable(_G).__index = nil',
  ])
    t.regex(`${run(`collectgarbage() ${change}`)}`, /Attempt to modify a readonly table/, change);
  t.is(run("return tostring(rawget(_G, 'left'))"), 'nil');
  t.is(run("return ('a'):rep(3)"), 'aaa');
  t.is(run("return redis.call('ping') and 2"), 2);
});

test('a script that exceeds a memory or stack limit gets an error, and the next one runs', (t) => {
  const megabytes = (count: number): string => `local text = 'x' while #text < ${count}e6 do text = text .. text end `;
  const memory = /^-ERR not enough memory$/;
  t.regex(`${run(megabytes(1000))}`, memory);
  t.regex(`${run(`${megabytes(30)} return string.format('%s%s%s%s%s', text, text, text, text, text)`)}`, memory);
  t.regex(`${run(`${megabytes(1)} local all = {} while true do all[#all + 1] = text .. #all end`)}`, memory);
  t.regex(`${run(`${megabytes(1)} local all = {} for i = 1, 300 do all[i] = text end return all`)}`, /too long/);
  t.regex(`${run('local all = {1} for i = 1, 40 do all = {all, all} end return all')}`, /too long/);
  t.regex(`${run('local function deeper() return 1 + deeper() end return deeper()')}`, /stack overflow/);
  t.is(run('return 1'), 1);
});
