/**
 * The commands that remove, move or expire data. A transaction or script whose first write is one of them **drains**, and may
 * exceed a memory limit by a little (docs/design/atomic-databases.md#limits-and-eviction).
 */
export const DRAINING_COMMANDS: ReadonlySet<string> = new Set(
  [
    'del delex delifeq unlink getdel getex rename renamenx expire pexpire expireat pexpireat',
    'hdel hgetdel hgetex hexpire hpexpire hexpireat hpexpireat',
    'lpop rpop blpop brpop lmpop blmpop lmove blmove rpoplpush brpoplpush lrem ltrim',
    'spop srem smove',
    'zpopmin zpopmax bzpopmin bzpopmax zmpop bzmpop zrem zremrangebyscore zremrangebyrank zremrangebylex',
    'xreadgroup xclaim xautoclaim xack xdel xtrim',
  ].flatMap((names) => names.split(' ')),
);
