/**
 * The commands whose work grows with their input, by subject, each with the first line of its reply. `{a b}` repeats
 * its words for each element, with `#` as its number; after MULTI they are a command for every tenth.
 * Those that begin with `!` need an atomic database.
 */
export function longCommandRows(n: number): Readonly<Record<string, readonly (readonly [string, string])[]>> {
  const [all, half, tenth] = [n, n / 2, n / 10];
  return {
    hashes: [
      ['HSET h {f# value#}', `:${all}`],
      ['HGETALL h', `*${2 * all}`],
      ['HKEYS h', `*${all}`],
      ['HMGET h {f#}', `*${all}`],
      [`HRANDFIELD h ${half} WITHVALUES`, `*${all}`],
      [`HSCAN h 0 COUNT ${all}`, '*2'],
      ['COPY h twin', ':1'],
      ['RENAME twin other', '+OK'],
      [`HEXPIRE h 9999 FIELDS ${all} {f#}`, `*${all}`],
      ['HDEL other {f#}', `:${all}`],
      ['DEL h', ':1'],
    ],
    sets: [
      ['SADD s {m#}', `:${all}`],
      ['SADD few m1 m2 other', ':3'],
      ['SMEMBERS s', `*${all}`],
      ['SMISMEMBER s {m#}', `*${all}`],
      ['SINTER s few', '*2'],
      ['SDIFF few s', '*1'],
      ['SUNION s few', `*${all + 1}`],
      ['COPY s twin', ':1'],
      [`SPOP twin ${half}`, `*${half}`],
      ['SINTERCARD 2 s twin', `:${half}`],
      ['SDIFF s twin', `*${half}`],
      ['!SINTERSTORE twin s twin', `:${half}`],
      ['SREM s {m#}', `:${all}`],
    ],
    'sorted sets': [
      ['ZADD z {# m#}', `:${all}`],
      ['ZADD few 1 m1 2 other', ':2'],
      ['ZRANGE z 0 -1 WITHSCORES', `*${2 * all}`],
      ['ZINTER 2 z few', '*1'],
      ['ZUNION 2 z few', `*${all + 1}`],
      ['!ZUNIONSTORE twin 2 z few', `:${all + 1}`],
      // The lowest scores are places in the south-west corner of the map.
      ['GEOSEARCH z FROMMEMBER m1 BYRADIUS 500 km ASC', `*${all}`],
      [`ZPOPMAX z ${tenth}`, `*${2 * tenth}`],
      [`ZMPOP 2 none z MAX COUNT ${tenth}`, '*2'],
      [`ZREMRANGEBYSCORE z -inf (${half}`, `:${half}`],
      ['ZREMRANGEBYRANK z 1 -1', `:${3 * tenth - 1}`],
    ],
    lists: [
      ['RPUSH l {#}', `:${all}`],
      ['LRANGE l 0 -1', `*${all}`],
      [`LINSERT l BEFORE ${all - 1} x`, `:${all + 1}`],
      ['LPOS l x', `:${all - 1}`],
      ['LREM l 0 x', ':1'],
      ['SORT l DESC', `*${all}`],
      ["EVAL return(redis.call('lrange',KEYS[1],0,-1)) 1 l", `*${all}`],
      [`LPOP l ${half}`, `*${half}`],
      ['LTRIM l 0 0', '+OK'],
      ['LPUSH l {x y}', `:${2 * all + 1}`],
      ['LREM l 0 x', `:${all}`],
    ],
    streams: [
      [`EVAL for\ti=1,${all}\tdo\tredis.call('xadd',KEYS[1],i,'a',i)end 1 x`, '$-1'],
      ['XRANGE x - +', `*${all}`],
      ['XREAD BLOCK 1 STREAMS x 0', '*1'],
      [`XTRIM x MAXLEN ${half}`, `:${half}`],
      ['XDEL x {#}', `:${half - 1}`],
    ],
    strings: [
      ['PFADD p {m#}', ':1'],
      [`SETBIT b ${64 * all} 1`, ':0'],
      ['BITCOUNT b', ':1'],
      ['BITOP NOT b b', `:${8 * all + 1}`],
      ['MULTI {INCR count}', '+OK'],
      ['INCR count', `:${tenth + 1}`],
      ['MSET {k# #}', '+OK'],
      ['MGET {k#}', `*${all}`],
      ['KEYS k*', `*${all}`],
      ['DEL {k#}', `:${all}`],
    ],
  };
}
