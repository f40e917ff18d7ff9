import { Socket } from 'node:net';
import test from 'ava';
import { receiveWithBufferPerRead } from '../../src/platform/network/shared-receive.js';

test('a slice of the received bytes is a copy, also if the read lies inside a larger buffer', (t) => {
  const socket = new Socket();
  const kept: Uint8Array[] = [];
  receiveWithBufferPerRead(socket, { receive: (bytes, _, start, end) => void kept.push(bytes.slice(start, end)) });
  socket.emit('data', Buffer.from([1, 2, 3, 4, 5]).subarray(2, 4));
  t.deepEqual([...new Uint8Array(kept[0].buffer)], [3, 4]);
});
