import {
  constants,
  createSecureServer,
  createServer,
  type Http2SecureServer,
  type Http2Server,
  type Http2ServerRequest,
  type Http2ServerResponse,
  type ServerHttp2Session,
} from 'node:http2';
import type { Socket } from 'node:net';
import { universalRequestFromNodeRequest, universalResponseToNodeResponse } from '@connectrpc/connect-node';
import type { Address } from '@memdb/client';
import {
  GRPC_CALLS_MAX,
  GRPC_CONNECTIONS_MAX,
  GRPC_WINDOW_BYTES,
  HEADER_BYTES_MAX,
  KEEP_ALIVE_MS,
  REQUEST_TIMEOUT_MS,
} from '../limits.js';
import type { ManagerOptions } from '../options.js';
import type { Call, CallRequest, UnaryCall } from './exchange.js';
import { bind } from './http-listener.js';
import { ServerDrain } from './server-drain.js';
import { UploadWatchdog } from './upload-watchdog.js';

/** Node.js's memory limit for one HTTP/2 session. It is set high, so that the manager's own budget applies first. */
const SESSION_MEGABYTES_MAX = 1000;

const PLAIN_GRPC = /^application\/grpc(?:\+proto)?$/;

export interface GrpcListenerOptions {
  readonly tls: ManagerOptions['tls'];
  /** The handler of each gRPC method, by URL path. */
  readonly calls: ReadonlyMap<string, Call>;
  /** Those that serve their methods instead, if a call comes in plain gRPC without compression. */
  readonly unaryCalls: ReadonlyMap<string, UnaryCall>;
  /** Called before the call of such an error is ended. */
  readonly onUnexpectedError: (error: unknown) => void;
}

/**
 * The HTTP/2 server for gRPC, with limits on everything that a peer can make large or slow. With TLS it also speaks
 * HTTP/1.1; without TLS, Node.js serves only one version per port.
 */
export class GrpcListener {
  readonly #calls: ReadonlyMap<string, Call>;
  readonly #unaryCalls: ReadonlyMap<string, UnaryCall>;
  readonly #onUnexpectedError: (error: unknown) => void;
  readonly #server: Http2Server | Http2SecureServer;
  readonly #uploadWatchdog: UploadWatchdog = new UploadWatchdog();
  readonly #sessions: Set<ServerHttp2Session> = new Set();
  readonly #drain: ServerDrain;
  #address: Address | undefined;

  constructor({ tls, calls, unaryCalls, onUnexpectedError }: GrpcListenerOptions) {
    this.#onUnexpectedError = onUnexpectedError;
    this.#calls = calls;
    this.#unaryCalls = unaryCalls;
    const maxSessionMemory = SESSION_MEGABYTES_MAX;
    const settings = {
      maxConcurrentStreams: GRPC_CALLS_MAX,
      maxHeaderListSize: HEADER_BYTES_MAX,
      initialWindowSize: GRPC_WINDOW_BYTES,
    };
    const http1Options = { keepAliveTimeout: KEEP_ALIVE_MS };
    const handle = (request: Http2ServerRequest, response: Http2ServerResponse): void => {
      void this.#answer(request, response);
    };
    this.#server =
      tls === undefined
        ? createServer({ maxSessionMemory, settings }, handle)
        : createSecureServer(
            {
              maxSessionMemory,
              settings,
              ...tls,
              allowHTTP1: true,
              http1Options,
              handshakeTimeout: REQUEST_TIMEOUT_MS,
            },
            handle,
          );
    this.#server.maxConnections = GRPC_CONNECTIONS_MAX;
    this.#server.setTimeout(KEEP_ALIVE_MS);
    // Calls in flight continue, and clients open another connection for further ones.
    this.#server.on('timeout', (silent?: ServerHttp2Session | Socket) => {
      if (silent !== undefined && 'close' in silent) silent.close();
      else silent?.destroy();
    });
    this.#server.on('session', (session) => {
      session.setLocalWindowSize(GRPC_WINDOW_BYTES);
      this.#sessions.add(session);
      session.once('close', () => this.#sessions.delete(session));
    });
    this.#drain = new ServerDrain(this.#server);
  }

  /** The address that the server is bound to; undefined until it listens. */
  get address(): Address | undefined {
    return this.#address;
  }

  /** Sets the certificate for new connections. Throws, and keeps the old one, if it does not match its key. */
  setTls(tls: { readonly cert: string; readonly key: string }): void {
    if (!('setSecureContext' in this.#server)) throw new Error('this listener was started without TLS');
    this.#server.setSecureContext(tls);
  }

  async listen(address: Address): Promise<void> {
    this.#address = await bind(this.#server, address);
  }

  /** Finishes accepted calls before closing, since a client may assume that an aborted call was not applied. */
  async close(): Promise<void> {
    const drained = this.#drain.close();
    for (const session of this.#sessions) session.close();
    await drained;
    this.#uploadWatchdog.stop();
  }

  async #answer(request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> {
    if (request.httpVersionMajor === 1) this.#uploadWatchdog.begin(request as never);
    else closeWhenStalled(request, response);
    const call = this.#calls.get(request.url);
    const unaryCall = isPlainGrpc(request) ? this.#unaryCalls.get(request.url) : undefined;
    try {
      if (unaryCall !== undefined) return await this.#drain.track(answerUnary(unaryCall, request, response));
      if (call === undefined) {
        // gRPC clients report this as `UNIMPLEMENTED`.
        response.writeHead(404).end();
        return;
      }
      const asked = universalRequestFromNodeRequest(request, response, undefined, undefined);
      const answer = await this.#drain.track(this.#run(call, asked, response));
      if (answer === undefined) response.destroy();
      else await universalResponseToNodeResponse(answer, response);
    } catch {
      // The client has gone, or its headers are malformed.
      response.destroy();
    }
  }

  /** Undefined after an unexpected error. A call answers all others itself. */
  async #run(call: Call, ...input: Parameters<Call>): Promise<Awaited<ReturnType<Call>> | undefined> {
    try {
      return await call(...input);
    } catch (error) {
      this.#onUnexpectedError(error);
      return undefined;
    }
  }
}

function isPlainGrpc({ httpVersionMajor, method, headers }: Http2ServerRequest): boolean {
  const { 'content-type': type = '', 'grpc-encoding': encoding = 'identity' } = headers;
  return httpVersionMajor === 2 && method === 'POST' && PLAIN_GRPC.test(type) && encoding === 'identity';
}

/** Hot path. */
async function answerUnary(call: UnaryCall, request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> {
  const { authorization, 'content-type': contentType = '', 'grpc-timeout': timeout } = request.headers;
  const read: CallRequest['read'] = (take) => readBody(request, take);
  const { reply, trailers } = await call({ authorization, contentType, exchange: response, read }, timeout as string);
  // Without this call, a response that has no body would end before its trailers.
  response.writeHead(200, { 'content-type': contentType }).addTrailers(trailers);
  if (reply === undefined) response.end();
  else response.end(reply);
}

function readBody(request: Http2ServerRequest, take: (piece: Uint8Array) => void): Promise<boolean> {
  return new Promise((resolve, reject) => {
    if (request.aborted) return resolve(false);
    const onData = (piece: Buffer): void => {
      try {
        take(piece);
      } catch (error) {
        // The rest is dropped as it arrives.
        request.off('data', onData);
        reject(error);
      }
    };
    request.on('data', onData).on('end', () => resolve(!request.aborted));
    // A stream that is reset may close without an end of its body.
    request.on('close', () => resolve(false));
  });
}

/** Ends a call whose request has stalled, or whose response is not being read. */
function closeWhenStalled(request: Http2ServerRequest, { stream }: Http2ServerResponse): void {
  stream.setTimeout(REQUEST_TIMEOUT_MS, () => {
    if (!request.complete || stream.writableLength > 0) stream.close(constants.NGHTTP2_CANCEL);
  });
  // Stop the upload of a refused request, whose remainder would use memory that other calls need.
  stream.once('wantTrailers', () => {
    // By then the trailers, which end the response, have been sent.
    setImmediate(() => {
      if (!request.complete) stream.close(constants.NGHTTP2_NO_ERROR);
    });
  });
}
