/** The process that holds watches at one node, each of which asks again as soon as it is answered. It speaks the generator's jobs. */
import { connect, type Socket } from 'node:net';
import {
  decodeWatchReply,
  encodeWatchRequest,
  Flag,
  FRAME_HEADER_BYTES,
  FrameReader,
  frameCorrelation,
  frameFlags,
  Namespace,
  Opcode,
  writeFrameHeader,
} from '@memdb/protocol';
import { cpuNanoseconds } from '../cpu-time.js';
import type { Credentials, Job, RunResult } from './jobs.js';
import { MemdbOpening } from './memdb-opening.js';
import { serveJobs } from './serve-jobs.js';

const REPLY_BYTES_MAX: number = 64 * 1024 * 1024;
const WAIT_MS = 10_000;
const credentials = JSON.parse(process.env.MEMDB_BENCH_CREDENTIALS ?? '') as Credentials;

const sockets: Socket[] = [];
/** Of the watches of the job under way, by correlation id. Replies to those of earlier jobs are left alone. */
const prefixes: Map<number, Uint8Array> = new Map();
let lastCorrelation = 0;
let events = 0;
let errors = 0;

function ask(socket: Socket, correlation: number, prefix: Uint8Array, token: Uint8Array): void {
  const isFromNow = token.length === 0;
  const body = encodeWatchRequest({ namespace: Namespace.key, prefix, token, isFromNow, waitMs: WAIT_MS, due: [] });
  const frame = Buffer.concat([Buffer.alloc(FRAME_HEADER_BYTES), body]);
  const view = new DataView(frame.buffer, frame.byteOffset, frame.length);
  writeFrameHeader(view, 0, body.length, Opcode.watch, 0, correlation, 2 * WAIT_MS, 0, 0);
  socket.write(frame);
}

function open(port: number): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true });
  const opening = new MemdbOpening(credentials);
  const onFrame = (bytes: Uint8Array, view: DataView, start: number, end: number): void => {
    const correlation = frameCorrelation(view, start);
    const prefix = prefixes.get(correlation);
    if (prefix === undefined) return;
    const isError = (frameFlags(view, start) & Flag.error) !== 0;
    const reply = isError ? undefined : decodeWatchReply(bytes, view, start + FRAME_HEADER_BYTES, end);
    if (reply === undefined || reply.isGap) errors++;
    else {
      events += reply.versions.length;
      ask(socket, correlation, prefix, reply.token);
    }
  };
  const frames = new FrameReader({ maxFrameBytes: REPLY_BYTES_MAX, onFrame });
  return new Promise((resolve, reject) => {
    let isOpen = false;
    socket.on('connect', () => socket.write(opening.start()));
    socket.on('error', reject);
    socket.on('data', (bytes) => {
      if (isOpen) {
        frames.push(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength), 0, bytes.length);
        return;
      }
      const step = opening.receive(bytes);
      if (step.send !== undefined) socket.write(step.send);
      isOpen = step.done;
      if (isOpen) resolve(socket);
    });
  });
}

/** `operations` counts the versions that were told. */
async function watch(job: Job & { readonly kind: 'watch' }): Promise<RunResult> {
  const before = { server: cpuNanoseconds(job.serverPids), own: cpuNanoseconds([process.pid]) };
  events = 0;
  errors = 0;
  for (const [index, text] of job.prefixes.entries()) {
    const prefix = Buffer.from(text);
    prefixes.set(++lastCorrelation, prefix);
    ask(sockets[index % sockets.length], lastCorrelation, prefix, new Uint8Array(0));
  }
  await new Promise((resolve) => setTimeout(resolve, job.seconds * 1000));
  prefixes.clear();
  return {
    operations: events,
    seconds: job.seconds,
    errors,
    mismatches: 0,
    serverCpuNs: cpuNanoseconds(job.serverPids) - before.server,
    generatorCpuNs: cpuNanoseconds([process.pid]) - before.own,
    latency: undefined,
  };
}

serveJobs(async (job) => {
  if (job.kind === 'watch') return await watch(job);
  if (job.kind !== 'connect') throw new Error(`a watcher does not ${job.kind}`);
  while (sockets.length < job.connections) sockets.push(await open(job.ports[0]));
  return undefined;
});
