import { type WebSocket, WebSocketServer } from 'ws';
import { bearerToken, type Principal, protocolTokens } from '../auth/tokens.js';
import { describeCluster, describeNodes } from '../cluster/describe.js';
import type { ManagerContext } from '../context.js';
import { reportUnexpected } from '../events/unexpected-errors.js';
import { APPLICATION_VIEWERS_MAX, VIEWER_BYTES_MAX, VIEWER_SILENCE_MS, VIEWERS_MAX } from '../limits.js';
import type { UpgradeRequest, UpgradeSocket } from '../platform/http-listener.js';

/** The WebSocket subprotocol of the live feed. A client may also offer a second one, only to carry its token. */
const PROTOCOL = 'memdb.live.v1';
const PATH = '/live';
const DUMMY_BASE_URL = 'http://manager';
/** The WebSocket close code that tells a client that its token is no longer valid and it must log in again. */
const TOKEN_EXPIRED = 4401;

interface Viewer {
  /** When the viewer last sent a pong or message, in monotonic milliseconds. */
  readonly heardAtMs: number;
  /** The bearer token with which the viewer connected. */
  readonly token: string;
  /** Set for the session of an application. */
  readonly application: string | undefined;
}

/**
 * The WebSocket `/live`: events as they happen, and the state of cluster and nodes each second. A viewer names the last
 * event that it saw (`?after=CURSOR`) and gets the later ones, or learns that some are lost. A viewer that reads too
 * slowly is dropped, and can reconnect with its cursor.
 *
 * The session of an application gets no events, and of the state only the cluster's name and health.
 */
export class LiveFeed {
  readonly #context: ManagerContext;
  readonly #server: WebSocketServer;
  readonly #viewers: Map<WebSocket, Viewer> = new Map();
  readonly #stopListening: () => void;

  constructor(context: ManagerContext) {
    this.#context = context;
    this.#server = new WebSocketServer({
      noServer: true,
      // Viewers send nothing.
      maxPayload: 1024,
      perMessageDeflate: false,
      handleProtocols: () => PROTOCOL,
    });
    this.#stopListening = context.events.listen((event) =>
      this.#send(this.#viewersOf(undefined), { type: 'event', event }),
    );
  }

  get viewers(): number {
    return this.#viewers.size;
  }

  /**
   * Handles a WebSocket upgrade. The Origin is not checked: a browser adds no token by itself, and a proxy may have
   * changed the host that the page was loaded from.
   */
  onUpgrade(request: UpgradeRequest, socket: UpgradeSocket, head: Buffer): void {
    // Without this listener a peer that resets its connection would end the whole process.
    socket.on('error', () => socket.destroy());
    const target = request.url ?? '/';
    const url = URL.canParse(target, DUMMY_BASE_URL) ? new URL(target, DUMMY_BASE_URL) : undefined;
    if (url === undefined) rejectUpgrade(socket, '400 Bad Request');
    else if (url.pathname !== PATH && url.pathname !== `/api/v1${PATH}`) rejectUpgrade(socket, '404 Not Found');
    else {
      this.#admit(request, socket, head, url.searchParams.get('after')).catch((error: unknown) => {
        socket.destroy();
        reportUnexpected(error);
      });
    }
  }

  /** Called after each poll: drops silent or unauthorized viewers, and sends the others the cluster's state. */
  tick(): void {
    this.dropUnauthorized();
    const nowMs = this.#context.world.monotonicMs();
    for (const [viewer, { heardAtMs }] of this.#viewers) {
      if (nowMs - heardAtMs > VIEWER_SILENCE_MS) viewer.terminate();
      else viewer.ping();
    }
    if (this.viewers > 0) this.#sendState([...this.#viewers.keys()]);
  }

  dropUnauthorized(): void {
    for (const [viewer, { token }] of this.#viewers) {
      if (this.#context.sessions.current(token) === undefined)
        viewer.close(TOKEN_EXPIRED, 'the token has expired or was revoked');
    }
  }

  close(): void {
    this.#stopListening();
    for (const viewer of this.#viewers.keys()) viewer.terminate();
    this.#server.close();
  }

  async #admit(request: UpgradeRequest, socket: UpgradeSocket, head: Buffer, after: string | null): Promise<void> {
    const { sessions } = this.#context;
    const { authorization, 'sec-websocket-protocol': protocols } = request.headers;
    const token = [...protocolTokens(protocols), bearerToken(authorization)].find((one) => sessions.current(one));
    const principal = await sessions.admit(token);
    if (token === undefined || principal === undefined)
      return rejectUpgrade(socket, '401 Unauthorized', 'WWW-Authenticate: Bearer\r\n');
    const { role, application } = principal;
    if (role === 'client' && application === undefined) return rejectUpgrade(socket, '403 Forbidden');
    if (this.#viewersOf(application).length >= (application === undefined ? VIEWERS_MAX : APPLICATION_VIEWERS_MAX))
      return rejectUpgrade(socket, '503 Service Unavailable');
    this.#server.handleUpgrade(request, socket, head, (viewer) => this.#addViewer(viewer, token, principal, after));
  }

  /** The sessions of an application, or with undefined the viewers who see the whole cluster. */
  #viewersOf(wanted: string | undefined): WebSocket[] {
    return [...this.#viewers].flatMap(([viewer, { application }]) => (application === wanted ? [viewer] : []));
  }

  #addViewer(viewer: WebSocket, token: string, { application }: Principal, after: string | null): void {
    const { world, events } = this.#context;
    const facts = { heardAtMs: world.monotonicMs(), token, application };
    this.#viewers.set(viewer, facts);
    const heard = (): void => {
      facts.heardAtMs = world.monotonicMs();
    };
    viewer.on('pong', heard);
    viewer.on('message', heard);
    viewer.on('close', () => this.#viewers.delete(viewer));
    viewer.on('error', () => viewer.terminate());
    if (application === undefined) {
      const missed = after === null ? undefined : events.after(after);
      const complete = missed !== undefined;
      this.#send([viewer], { type: 'hello', cursor: events.cursor, complete, events: missed ?? events.recent });
    }
    this.#sendState([viewer]);
  }

  #sendState(viewers: readonly WebSocket[]): void {
    const { options, watcher, link, world } = this.#context;
    const nowMs = world.wallMs();
    const cluster = describeCluster(watcher, { name: options.clusterName, lastError: link.lastError, nowMs });
    const seesAll = (viewer: WebSocket): boolean => this.#viewers.get(viewer)?.application === undefined;
    const [nodes, sample] = [describeNodes(watcher, nowMs), watcher.rates.latest ?? null];
    this.#send(viewers.filter(seesAll), { type: 'state', cluster, nodes, sample });
    this.#send(
      viewers.filter((viewer) => !seesAll(viewer)),
      { type: 'health', cluster: { name: cluster.name, health: cluster.health, atMs: nowMs } },
    );
  }

  #send(viewers: Iterable<WebSocket>, message: object): void {
    const text = JSON.stringify(message);
    for (const viewer of viewers) {
      if (viewer.bufferedAmount > VIEWER_BYTES_MAX) viewer.terminate();
      else viewer.send(text);
    }
  }
}

/** Sends an HTTP error and destroys the socket, even if the peer keeps its half of the connection open. */
function rejectUpgrade(socket: UpgradeSocket, status: string, headers = ''): void {
  socket.once('finish', () => socket.destroy());
  socket.end(`HTTP/1.1 ${status}\r\n${headers}Connection: close\r\nContent-Length: 0\r\n\r\n`);
}
