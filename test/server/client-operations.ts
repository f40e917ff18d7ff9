import {
  ABOVE_ALL_NAMES,
  byteText,
  Consistency,
  clientOperationId,
  encodeBoundedAdd,
  encodeChangesPoll,
  encodeChunkRequest,
  encodeCommands,
  encodeCounterAdd,
  encodeCounterGet,
  encodeDatabasePagesRequest,
  encodeJobsPoll,
  encodeKeyChange,
  encodeMessage,
  encodeQueuesRequest,
  encodeRangeRequest,
  encodeRequest,
  encodeScanRequest,
  encodeSerialAdd,
  encodeSerialRead,
  encodeSerialRequest,
  encodeSessionRequest,
  encodeWatchRequest,
  Namespace,
  type Opcode,
  type ScanPlace,
  type SerialRequest,
  textBytes,
  withLifetime,
} from '@memdb/protocol';
import { databaseKeyPrefix } from '../../src/model/database-prefix.js';
import type { Access } from '../../src/model/rights.js';

export const NO_BYTES: Uint8Array = new Uint8Array(0);
const VALUE = textBytes('1');
export const START: ScanPlace = { partition: 0, position: 0, after: NO_BYTES };

/** `state` is open to viewers too. `anything` is refused only to viewers; other tests check what its replies show. */
export type Need =
  | `${Access} key`
  | `${Access} counter`
  | 'write channel'
  | 'backup'
  | 'range of database 1'
  | 'database 16'
  | 'all of database 16'
  | 'admin'
  | 'state'
  | 'anything';
type Row = readonly [operation: keyof typeof Opcode, need: Need, body: (name: Uint8Array) => Uint8Array];

export const storedKey = (database: number, name: string): Uint8Array =>
  Uint8Array.of(...databaseKeyPrefix(database), ...textBytes(name));
let sequence = 0;
const newId = () => clientOperationId(1, ++sequence, 0);
const plain = (key: Uint8Array, value: Uint8Array = NO_BYTES): Uint8Array =>
  Buffer.concat([Uint8Array.of(Consistency.quorum, 0, key.length, 0), key, value]);
export const serial = (key: Uint8Array, fields: Partial<SerialRequest> = {}, isCas = false): Uint8Array => {
  const blank = { namespace: Namespace.key, ttlMs: 0, id: newId(), isRepeated: false, expected: undefined };
  return encodeSerialRequest({ ...blank, key, value: undefined, ...fields }, isCas);
};
export const commands = (...all: string[]): Uint8Array =>
  encodeCommands(
    all.map((command) => command.split(' ').map(textBytes)),
    2,
  );
const inSpace = (key: Uint8Array, command: string): Uint8Array => serial(key, { value: commands(command) });
const PUT = encodeKeyChange({
  condition: { kind: 'none' },
  effect: { kind: 'put', value: VALUE },
  expiry: { kind: 'never' },
  tells: 'before',
});
const watch = (prefix: Uint8Array): Uint8Array =>
  encodeWatchRequest({ namespace: Namespace.key, prefix, token: NO_BYTES, isFromNow: true, waitMs: 0, due: [] });

const BOUNDS = { from: '', to: ABOVE_ALL_NAMES, position: '', delimiter: '' };
const RANGE = { ...BOUNDS, database: 1, isReverse: false, wantsValues: true, limit: 1 };

/** Each operation that the role `client` may send, in each of its forms. */
export const ROWS: readonly Row[] = [
  ['get', 'read key', plain],
  ['get', 'read key', (key) => serial(key, { id: undefined })],
  ['contains', 'read key', plain],
  ['contains', 'read key', (key) => serial(key, { id: undefined })],
  ['quorumGet', 'read key', (key) => Buffer.concat([Uint8Array.of(0, 0, key.length, 0), key])],
  ['set', 'write key', (key) => plain(key, VALUE)],
  ['set', 'write key', (key) => serial(key, { value: VALUE })],
  ['delete', 'write key', plain],
  ['delete', 'write key', serial],
  ['cas', 'write key', (key) => serial(key, { value: VALUE }, true)],
  ['change', 'write key', (key) => serial(key, { value: PUT })],
  ['resolve', 'write key', serial],
  ['serialRead', 'read key', (key) => encodeSerialRead({ namespace: Namespace.key, key })],
  // Commands work on the key of the request, whichever key they name.
  ['query', 'read key', (key) => serial(key, { id: undefined, value: commands('hlen shop:k') })],
  ['query', 'read key', (key) => serial(key, { id: undefined, value: commands('memdb.root shop:k') })],
  ['query', 'read key', (key) => serial(key, { id: undefined, value: commands('memdb.members shop:k set') })],
  ['execute', 'read key', (key) => serial(key, { value: commands('get shop:k', 'hlen shop:k') })],
  ['execute', 'write key', (key) => serial(key, { value: commands('hset shop:k f v') })],
  ['execute', 'write key', (key) => serial(key, { value: commands('hlen shop:k', 'del shop:k') })],
  ['execute', 'write key', (key) => serial(key, { value: commands('memdb.pop LEFT 1  0 shop:k') })],
  // The right to a space is that to its key, whatever the names inside.
  ['spaceQuery', 'read key', (key) => serial(key, { id: undefined, value: commands('get other:k', 'dbsize') })],
  ['spacePinned', 'read key', (key) => serial(key, { id: undefined, value: commands('memdb.at 1', 'dbsize') })],
  ['spaceExecute', 'write key', (key) => serial(key, { value: commands('set other:k v', 'memdb.drop') })],
  [
    'jobOffers',
    'write key',
    (queue) => encodeJobsPoll({ queue: byteText(queue), prefix: '', worker: 1, most: 1, waitMs: 0, returned: [] }),
  ],
  ['jobQueues', 'anything', (prefix) => encodeQueuesRequest({ prefix: byteText(prefix), queue: '', after: '' })],
  ['jobQueues', 'anything', (queue) => encodeQueuesRequest({ prefix: '', queue: byteText(queue), after: '' })],
  ['spaceExecute', 'write key', (key) => inSpace(key, `memdb.enqueue ${byteText(key)} 1 px 0  append`)],
  ['spaceExecute', 'write key', (key) => inSpace(key, `memdb.commit 7 memdb.enqueue ${byteText(key)} 1 px 0  append`)],
  ['spaceExecute', 'write key', (key) => inSpace(key, 'memdb.define ["k",1,"a"]')],
  ['spaceQuery', 'read key', (key) => serial(key, { id: undefined, value: commands('memdb.queues', 'memdb.indexes') })],
  ['getMany', 'read key', (key) => Buffer.concat([Uint8Array.of(Consistency.quorum, 0, 1, 0, key.length, 0), key])],
  ['deleteMany', 'write key', (key) => Buffer.concat([Uint8Array.of(Consistency.quorum, 0, 1, 0, key.length, 0), key])],
  ['counterGet', 'read counter', (name) => encodeCounterGet(Consistency.quorum, name)],
  ['serialRead', 'read counter', (key) => encodeSerialRead({ namespace: Namespace.counter, key })],
  ['counterAdd', 'write counter', (name) => encodeCounterAdd(Consistency.quorum, name, 1n)],
  ['counterAdd', 'write counter', (name) => encodeSerialAdd({ name, amount: 1n, id: newId(), isRepeated: false })],
  [
    'counterAddExpiring',
    'write counter',
    (name) => withLifetime(encodeCounterAdd(Consistency.quorum, name, 1n), 1000, 0),
  ],
  [
    'counterTryAdd',
    'write counter',
    (name) => encodeBoundedAdd({ name, amount: 1n, max: 5n, ttlMs: 0, expiresAtMs: 0, id: newId(), isRepeated: false }),
  ],
  ['counterDelete', 'write counter', (name) => encodeCounterAdd(Consistency.quorum, name, 0n)],
  ['counterSurvey', 'write counter', (name) => encodeCounterGet(Consistency.quorum, name)],
  ['counterParts', 'read counter', (name) => encodeCounterGet(Consistency.quorum, name)],
  [
    'databaseChanges',
    'database 16',
    (prefix) => encodeChangesPoll({ database: 16, prefix, token: NO_BYTES, waitMs: 0 }),
  ],
  ['resolve', 'write counter', (name) => serial(name, { namespace: Namespace.counter })],
  ['publish', 'write channel', (channel) => encodeMessage({ channel, payload: VALUE, isSharded: false })],
  ['setMany', 'anything', () => Uint8Array.of(Consistency.quorum, 0, 0, 0)],
  ['scan', 'read key', (prefix) => encodeScanRequest(START, prefix)],
  ['valueScan', 'read key', (prefix) => encodeScanRequest(START, prefix)],
  ['counterScan', 'read counter', (prefix) => encodeScanRequest(START, prefix)],
  ['range', 'range of database 1', (prefix) => encodeRangeRequest({ ...RANGE, prefix: byteText(prefix) })],
  ['watch', 'anything', watch],
  ['backupOpen', 'backup', () => NO_BYTES],
  ['backupRead', 'backup', () => encodeChunkRequest({ session: 1, id: 1, generation: 1, offset: 0, length: 1 })],
  ['backupClose', 'backup', () => encodeSessionRequest(1)],
  ['backupDone', 'backup', () => NO_BYTES],
  ['backupCount', 'backup', () => encodeScanRequest(START, NO_BYTES)],
  ['databasePages', 'all of database 16', () => encodeDatabasePagesRequest({ database: 16, session: 0, chunk: 0 })],
  ['epochChange', 'admin', () => encodeRequest({ kind: 'pause' })],
  ['epochChange', 'admin', () => encodeRequest({ kind: 'set', name: 'database.16.max_memory', value: '0' })],
  ['epochPreview', 'admin', () => encodeRequest({ kind: 'pause' })],
  ['lockWaiters', 'anything', () => NO_BYTES],
  ['ping', 'state', () => new Uint8Array(16)],
  ['topology', 'state', () => NO_BYTES],
  ['status', 'state', () => NO_BYTES],
];
