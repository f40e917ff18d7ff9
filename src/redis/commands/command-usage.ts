/**
 * What COMMAND DOCS says. Each line has the names of commands, their arguments, and a summary. A capital word is sent
 * as it stands, `[]` is optional, `|` is a choice, and `...` repeats what stands before it.
 */

const EXPIRY = 'EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds';
const FIELDS = 'FIELDS numfields field ...';
const WHEN = '[NX|XX|GT|LT]';
const SCAN = 'cursor [MATCH pattern] [COUNT count]';
const LIMIT = '[LIMIT offset count]';
const KEYS = 'numkeys key ...';
const WEIGHTS = '[WEIGHTS weight ...] [AGGREGATE SUM|MIN|MAX]';
const CALL = 'numkeys [key ...] [arg ...]';
const UNIT = 'M|KM|FT|MI';
const NEAREST = '[ASC|DESC] [COUNT count [ANY]]';
const DETAILS = '[WITHCOORD] [WITHDIST] [WITHHASH]';
const RADIUS = `radius ${UNIT} ${NEAREST} ${DETAILS}`;
const AREA = `(FROMMEMBER member | FROMLONLAT longitude latitude) (BYRADIUS radius | BYBOX width height) ${UNIT}`;
const SORT = `key [BY pattern] ${LIMIT} [GET pattern] ... [ASC|DESC] [ALPHA]`;
const TRIM = 'MAXLEN|MINID [=|~] threshold [LIMIT count]';
const READ = '[COUNT count] [BLOCK milliseconds]';

export const COMMAND_USAGE: string = `
get; key; Reads a string.
mget; key ...; Reads several strings.
set; key value [NX | XX | IFEQ value | IFNE value] [GET] [${EXPIRY} | KEEPTTL]; Writes a string over whatever the key holds.
setex; key seconds value; Writes a string with a lifetime.
psetex; key milliseconds value; Writes a string with a lifetime.
setnx; key value; Writes a string if the key is absent.
mset; (key value) ...; Writes several strings.
msetnx; (key value) ...; Writes several strings if all their keys are absent.
msetex; numkeys (key value) ... [NX|XX] [${EXPIRY} | KEEPTTL]; Writes several strings with one expiry.
getset; key value; Writes a string, and answers with the old one.
getdel; key; Takes a string away.
getex; key [${EXPIRY} | PERSIST]; Reads a string, and changes its expiry.
delex; key [IFEQ value | IFNE value]; Deletes a key, on a condition.
delifeq; key value; Deletes a key that holds this value.
append; key value; Lengthens a string.
strlen; key; Counts the bytes of a string.
getrange substr; key start end; Reads a part of a string.
setrange; key offset value; Writes a part of a string.
lcs; key key [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]; The longest subsequence that two strings share.
incr; key; Counts up by one.
decr; key; Counts down by one.
incrby incrbyfloat; key amount; Counts up.
decrby; key amount; Counts down.
increx; key [option ...]; Counts, with bounds and an expiry.
setbit; key offset bit; Writes one bit.
getbit; key offset; Reads one bit.
bitcount; key [start end [BYTE|BIT]]; Counts the bits that are 1.
bitpos; key bit [start [end [BYTE|BIT]]]; Where a bit first has this value.
bitop; AND|OR|XOR|NOT destination key ...; Combines strings bit by bit.
bitfield; key [GET type offset | SET type offset value | INCRBY type offset amount | OVERFLOW WRAP|SAT|FAIL] ...; Works on integers inside a string.
bitfield_ro; key [GET type offset] ...; Reads integers inside a string.
pfadd; key [element ...]; Notes elements in a HyperLogLog.
pfcount; key ...; Estimates how many different elements were noted.
pfmerge; destination [source ...]; Unites HyperLogLogs.
del unlink; key ...; Deletes keys of any type.
exists touch; key ...; Counts how many of these keys exist.
type; key; What a key holds.
expire; key seconds ${WHEN}; Gives a key a lifetime.
pexpire; key milliseconds ${WHEN}; Gives a key a lifetime.
expireat; key unix-seconds ${WHEN}; Says when a key ends.
pexpireat; key unix-milliseconds ${WHEN}; Says when a key ends.
persist; key; Lets a key live for ever.
ttl; key; The seconds that a key has left.
pttl; key; The milliseconds that a key has left.
expiretime; key; When a key ends, in Unix seconds.
pexpiretime; key; When a key ends, in Unix milliseconds.
rename; source destination; Gives a key another name.
renamenx; source destination; Gives a key another name, if that is free.
move; key database; Takes a key to another of the databases 0 to 15.
copy; source destination [DB database] [REPLACE]; Duplicates a key.
dump; key; A value as RESTORE takes it.
restore; key milliseconds payload [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ count]; Writes what DUMP has read.
dbsize; ; Counts the keys of this database.
scan; ${SCAN} [TYPE type]; Lists keys, some at a time.
keys; pattern; Lists all keys that match.
randomkey; ; Draws a key of an atomic database.
flushdb; [ASYNC|SYNC]; Empties this database.
flushall; [ASYNC|SYNC]; Empties all databases.
sort; ${SORT} [STORE destination]; Orders the elements of a collection.
sort_ro; ${SORT}; Orders the elements of a collection.
hset hmset; key (field value) ...; Writes fields.
hsetnx; key field value; Writes a field that is absent.
hsetex; key [FNX|FXX] [${EXPIRY} | KEEPTTL] FIELDS numfields (field value) ...; Writes fields with an expiry.
hget; key field; Reads a field.
hmget; key field ...; Reads several fields.
hgetex; key [${EXPIRY} | PERSIST] ${FIELDS}; Reads fields, and changes their expiry.
hgetdel; key ${FIELDS}; Takes fields away.
hdel; key field ...; Deletes fields.
hincrby hincrbyfloat; key field amount; Counts up in a field.
hexists; key field; Whether a hash has this field.
hstrlen; key field; Counts the bytes of a field's value.
hlen; key; Counts the fields.
hkeys; key; Lists the fields.
hvals; key; Lists the values.
hgetall; key; Reads a whole hash.
hrandfield; key [count [WITHVALUES]]; Draws fields.
hscan; key ${SCAN} [NOVALUES]; Lists fields, some at a time.
hexpire; key seconds ${WHEN} ${FIELDS}; Gives fields a lifetime.
hpexpire; key milliseconds ${WHEN} ${FIELDS}; Gives fields a lifetime.
hexpireat; key unix-seconds ${WHEN} ${FIELDS}; Says when fields end.
hpexpireat; key unix-milliseconds ${WHEN} ${FIELDS}; Says when fields end.
hpersist; key ${FIELDS}; Lets fields live as long as their key.
httl; key ${FIELDS}; The seconds that fields have left.
hpttl; key ${FIELDS}; The milliseconds that fields have left.
hexpiretime; key ${FIELDS}; When fields end, in Unix seconds.
hpexpiretime; key ${FIELDS}; When fields end, in Unix milliseconds.
sadd; key member ...; Puts members into a set.
srem zrem; key member ...; Deletes members.
spop; key [count]; Draws members, and takes them away.
srandmember; key [count]; Draws members.
scard zcard; key; Counts the members.
sismember; key member; Whether a set has this member.
smismember; key member ...; Whether a set has each of these members.
smembers; key; Reads a whole set.
sscan zscan; key ${SCAN}; Lists members, some at a time.
smove; source destination member; Takes a member to another set.
sunion; key ...; The members that any of the sets has.
sinter; key ...; The members that all the sets have.
sdiff; key ...; The members that only the first set has.
sunionstore sinterstore sdiffstore; destination key ...; Combines sets, and writes the result.
sintercard zintercard; ${KEYS} [LIMIT count]; Counts the members that all the sets have.
zadd; key [NX|XX] [GT|LT] [CH] [INCR] (score member) ...; Writes members with their scores.
zincrby; key amount member; Raises a score.
zscore; key member; Reads a score.
zmscore; key member ...; Reads several scores.
zrank; key member [WITHSCORE]; A member's place, from the lowest.
zrevrank; key member [WITHSCORE]; A member's place, from the highest.
zcount zlexcount; key min max; Counts the members between two bounds.
zrange; key start stop [BYSCORE|BYLEX] [REV] ${LIMIT} [WITHSCORES]; Reads members by place, score or name.
zrangestore; destination source start stop [BYSCORE|BYLEX] [REV] ${LIMIT}; Writes what ZRANGE reads.
zrevrange; key start stop [WITHSCORES]; Reads members by place, downwards.
zrangebyscore; key min max [WITHSCORES] ${LIMIT}; Reads members by score.
zrevrangebyscore; key max min [WITHSCORES] ${LIMIT}; Reads members by score, downwards.
zrangebylex; key min max ${LIMIT}; Reads members by name.
zrevrangebylex; key max min ${LIMIT}; Reads members by name, downwards.
zremrangebyrank; key start stop; Deletes the members between two places.
zremrangebyscore zremrangebylex; key min max; Deletes the members between two bounds.
zrandmember; key [count [WITHSCORES]]; Draws members.
zpopmin zpopmax; key [count]; Takes members from one end of a sorted set.
bzpopmin bzpopmax; key ... timeout; Takes a member from one end of a sorted set, or waits for one.
zmpop; ${KEYS} MIN|MAX [COUNT count]; Takes members from the first key that has any.
bzmpop; timeout ${KEYS} MIN|MAX [COUNT count]; Like ZMPOP, but waits.
zunion zinter; ${KEYS} ${WEIGHTS} [WITHSCORES]; Combines sorted sets.
zunionstore zinterstore; destination ${KEYS} ${WEIGHTS}; Combines sorted sets, and writes the result.
zdiff; ${KEYS} [WITHSCORES]; The members that only the first set has.
zdiffstore; destination ${KEYS}; Writes what ZDIFF reads.
geoadd; key [NX|XX] [CH] (longitude latitude member) ...; Writes places.
geopos geohash; key [member ...]; Where places are.
geodist; key member member [${UNIT}]; How far two places are apart.
geosearch; key ${AREA} ${NEAREST} ${DETAILS}; The places in an area.
geosearchstore; destination source ${AREA} ${NEAREST} [STOREDIST]; Writes what GEOSEARCH finds.
georadius; key longitude latitude ${RADIUS} [STORE key | STOREDIST key]; The places around a point.
georadius_ro; key longitude latitude ${RADIUS}; The places around a point.
georadiusbymember; key member ${RADIUS} [STORE key | STOREDIST key]; The places around another.
georadiusbymember_ro; key member ${RADIUS}; The places around another.
lpush rpush; key element ...; Puts elements at one end of a list.
lpushx rpushx; key element ...; Puts elements at one end of a list that exists.
lpop rpop; key [count]; Takes elements from one end of a list.
blpop brpop; key ... timeout; Takes an element from one end of a list, or waits for one.
lmpop; ${KEYS} LEFT|RIGHT [COUNT count]; Takes elements from the first key that has any.
blmpop; timeout ${KEYS} LEFT|RIGHT [COUNT count]; Like LMPOP, but waits.
lmove; source destination LEFT|RIGHT LEFT|RIGHT; Takes an element to another list.
blmove; source destination LEFT|RIGHT LEFT|RIGHT timeout; Like LMOVE, but waits.
rpoplpush; source destination; LMOVE from right to left.
brpoplpush; source destination timeout; BLMOVE from right to left.
lset; key index element; Replaces an element.
linsert; key BEFORE|AFTER pivot element; Puts an element beside another.
lrem; key count element; Deletes equal elements.
ltrim; key start stop; Keeps only a part of a list.
llen; key; Counts the elements.
lindex; key index; Reads an element.
lrange; key start stop; Reads a part of a list.
lpos; key element [RANK rank] [COUNT count] [MAXLEN length]; Where an element stands.
xadd; key [NOMKSTREAM] [${TRIM}] *|id (field value) ...; Puts an entry at the end of a stream.
xtrim; key ${TRIM}; Deletes the oldest entries.
xdel; key id ...; Deletes entries.
xsetid; key id [ENTRIESADDED count] [MAXDELETEDID id]; Says after which id a stream goes on.
xlen; key; Counts the entries.
xrange; key start end [COUNT count]; Reads entries, the oldest first.
xrevrange; key end start [COUNT count]; Reads entries, the newest first.
xread; ${READ} STREAMS key ... id ...; Reads the entries after these ids, or waits for some.
xreadgroup; GROUP group consumer ${READ} [NOACK] STREAMS key ... id ...; Delivers entries to one consumer of a group.
xack; key group id ...; Says that entries are dealt with.
xpending; key group [[IDLE milliseconds] start end count [consumer]]; The entries that await their XACK.
xclaim; key group consumer idle-milliseconds id ... [IDLE milliseconds] [TIME unix-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]; Takes over pending entries.
xautoclaim; key group consumer idle-milliseconds start [COUNT count] [JUSTID]; Finds idle entries, and takes them over.
eval eval_ro; script ${CALL}; Runs Lua in one atomic step.
evalsha evalsha_ro; sha1 ${CALL}; Runs a cached script.
fcall fcall_ro; function ${CALL}; Runs a function of a library.
publish spublish; channel message; Sends a message to the subscribers at all nodes.
subscribe ssubscribe; channel ...; Begins to hear channels.
unsubscribe sunsubscribe; [channel ...]; Ceases to hear these channels, or all.
psubscribe; pattern ...; Begins to hear the channels that match.
punsubscribe; [pattern ...]; Gives up these patterns, or all.
multi; ; Queues the following commands for EXEC.
exec; ; Runs what was queued.
discard; ; Forgets what was queued.
watch; key ...; Lets EXEC run only if these keys stay unchanged.
unwatch; ; Ends each WATCH.
auth; [key-id] password; Logs in with a client key.
hello; [version [AUTH key-id password] [SETNAME name]]; Chooses the protocol, and describes the node.
select; database; Chooses a database. Those from 16 on are atomic.
readonly; ; Lets one replica answer plain reads.
readwrite; ; Lets a quorum answer all reads.
reset; ; Makes this connection as new, and logs it out.
quit; ; Hangs up.
ping; [text]; Asks for a sign of life.
echo; text; Answers with the same text.
time; ; The clock of this node.
wait; replicas milliseconds; Answers at once, since a majority has each acknowledged write.
role; ; Says master, as every node does.
info; [section ...]; Describes this node.
monitor; ; Shows the Redis commands that reach any node.
`;
