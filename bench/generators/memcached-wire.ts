import { keyText, VALUE_BYTES, valueText } from './key-space.js';
import type { LoadConnection, ReplyReader, Wire } from './load-connection.js';
import { type Operation, RequestPool } from './request-pool.js';

const LINE_FEED = 0x0a;
/** The first four bytes of a reply that found a value, and of one that stored it. */
const FOUND: number = Buffer.from('VA 1').readUInt32LE();
const STORED: number = Buffer.from('HD\r\n').readUInt32LE();
const VALUE_AT: number = `VA ${VALUE_BYTES}\r\n`.length;
const FOUND_BYTES: number = VALUE_AT + VALUE_BYTES + '\r\n'.length;
const STORED_BYTES: number = 'HD\r\n'.length;

/**
 * The meta commands of memcached, pipelined, one key a request: replies come in the order of the requests. Its classic `get` is
 * several times slower at depth 64.
 */
export const memcachedWire: Wire = {
  pool,
  reader: (requests) => new MemcachedReader(requests),
  opening: () => undefined,
  patch: undefined,
};

function pool(operation: Operation, order: Uint32Array): RequestPool {
  if (operation !== 'get' && operation !== 'set') throw new Error(`memcached is not asked to ${operation}`);
  const request = (key: number): string =>
    operation === 'get' ? `mg ${keyText(key)} v\r\n` : `ms ${keyText(key)} ${VALUE_BYTES}\r\n${valueText(key)}\r\n`;
  return new RequestPool(operation, order, request(0).length, 'mg '.length, (bytes, offset, _index, key) => {
    bytes.write(request(key), offset, 'latin1');
  });
}

class MemcachedReader implements ReplyReader {
  errors = 0;
  mismatches = 0;
  private readonly pool: RequestPool;

  constructor(pool: RequestPool) {
    this.pool = pool;
  }

  read(bytes: Buffer, view: DataView, start: number, end: number, connection: LoadConnection): number {
    let at = start;
    while (end - at >= 4) {
      const word = view.getUint32(at, true);
      const isGood = word === FOUND || word === STORED;
      const next = isGood ? at + (word === FOUND ? FOUND_BYTES : STORED_BYTES) : bytes.indexOf(LINE_FEED, at) + 1;
      if (next === 0 || next > end) break;
      if (!isGood) this.errors++;
      else if (word === FOUND && at === start && !this.pool.keyMatches(connection.receiveCursor, view, at + VALUE_AT)) {
        this.mismatches++;
      }
      at = next;
      if (connection.latency !== undefined) connection.completed(connection.receiveCursor);
      connection.receiveCursor++;
    }
    return at;
  }
}
