import { commandsForRights } from './command-examples.js';

/** Each Redis command, with the rights that it needs (docs/reference/rights.md). */

const words = (text: string): string[][] =>
  text
    .split(/[,\n]/)
    .filter((command) => command.trim() !== '')
    .map((command) => command.trim().split(' '));

/** `R` is a key that the command reads, and `W` one that it writes. `R*` is a pattern, and `C` a channel. */
export const COMMANDS_ON_NAMES: readonly (readonly string[])[] = words(`
  get R, strlen R, getrange R 0 1, substr R 0 1, type R, ttl R, pttl R, expiretime R, pexpiretime R, memory usage R
  mget R R, exists R R, touch R R, del W W, unlink W W, mset W v W v, msetnx W v W v
  set W v, set W v nx, set W v get, setnx W v, setex W 99 v, psetex W 99999 v, getset W v, getdel W, getex W, append W v
  setrange W 0 v, incr W, decr W, incrby W 1, decrby W 1, incrbyfloat W 1, increx W, delex W, delifeq W v
  expire W 99, pexpire W 99999, expireat W 9999999999, pexpireat W 9999999999999, persist W
  rename W W, renamenx W W, copy R W
  hset W f v, hmset W f v, hsetnx W f v, hdel W f, hincrby W f 1, hincrbyfloat W f 1
  hget R f, hmget R f, hexists R f, hstrlen R f, hlen R, hkeys R, hvals R, hgetall R, hrandfield R, hscan R 0
  sadd W m, srem W m, spop W, smove W W m, scard R, sismember R m, smismember R m, smembers R, srandmember R, sscan R 0
  sunion R R, sinter R R, sdiff R R, sintercard 2 R R, sunionstore W R R, sinterstore W R R, sdiffstore W R R
  zadd W 1 m, zincrby W 1 m, zrem W m, zpopmin W, zpopmax W, zremrangebyrank W 0 1, zremrangebyscore W 0 1
  zremrangebylex W - +, zcount R 0 1, zlexcount R - +, zrange R 0 1, zrevrange R 0 1, zrangebyscore R 0 1
  zrevrangebyscore R 1 0, zrangebylex R - +, zrevrangebylex R + -, zrank R m, zrevrank R m, zcard R, zscore R m
  zmscore R m, zrandmember R, zscan R 0, zunion 2 R R, zinter 2 R R, zdiff 2 R R, zintercard 2 R R
  zunionstore W 2 R R, zinterstore W 2 R R, zdiffstore W 2 R R, zrangestore W R 0 1
  bzpopmin W W 0.001, bzpopmax W W 0.001, zmpop 2 W W min, bzmpop 0.001 2 W W min
  lpush W v, rpush W v, lpushx W v, rpushx W v, lpop W, rpop W, lset W 0 v, ltrim W 0 1, lrem W 0 v, linsert W before v v
  llen R, lindex R 0, lrange R 0 1, lpos R v, blpop W W 0.001, brpop W W 0.001, lmpop 2 W W left, blmpop 0.001 2 W W left
  lmove W W left left, blmove W W left left 0.001, rpoplpush W W, brpoplpush W W 0.001
  sort R, sort R by R* get # get R* store W, sort_ro R get R*
  xadd W 1-* f v, xtrim W maxlen 1, xdel W 1, xsetid W 9, xlen R, xrange R - +, xrevrange R + -, xread count 1 streams R R 0 0
  publish C v, spublish C v
`).concat(commandsForRights());

/** Like `COMMANDS_ON_NAMES`, but no script may call them. `H` is a channel that the command hears. */
export const COMMANDS_OF_CONNECTIONS: readonly (readonly string[])[] = words(`
  eval return 1 R, eval_ro return 1 R, evalsha 0 1 R, evalsha_ro 0 1 R, fcall f 1 R, fcall_ro f 1 R
  watch R, unwatch, subscribe H, unsubscribe, ssubscribe H, sunsubscribe, psubscribe H*, punsubscribe
`);

/** They need the right to use the database, and leave out the keys that may not be read. */
export const LISTINGS: readonly (readonly string[])[] = words('dbsize, scan 0, keys *, randomkey');

/** They need the right to write everything: in the selected database, or in all. A flush can also be denied. */
export const FLUSHES: readonly (readonly string[])[] = words(
  'flushdb, flushall, script flush, function flush, function load x, function delete x, function restore x, function restore x flush',
);

/** They need no right. SELECT, MOVE, CLIENT, PUBSUB and INFO have tests of their own too. */
export const OPEN_COMMANDS: readonly (readonly string[])[] = words(`
  function list, function dump, function stats, function kill, script kill
  ping, echo a, time, role, wait 0 0, move k 300, info, config get save, command count, script exists 0, script load return
  auth wrong, hello, client list, client kill id 999999, slowlog len, pubsub channels, readonly, readwrite, multi, discard, exec, select 300, module list, latency latest, cluster slots, asking, monitor, reset, quit
`);
