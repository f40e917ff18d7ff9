import { noteRefusedToken, send, storedToken } from './api.js';
import type { Cluster, ClusterEvent, NodeDocument, Sample } from './documents.js';

/** What the session of an application learns of the cluster. */
export type ClusterSummary = Pick<Cluster, 'name' | 'health' | 'atMs'>;

export interface LiveListener {
  onSummary?(cluster: ClusterSummary): void;
  onState?(cluster: Cluster, nodes: readonly NodeDocument[], sample: Sample | null): void;
  /** If `isAll` is true, these events replace all earlier ones. */
  onEvents?(events: readonly ClusterEvent[], isAll: boolean): void;
  /** Whether the latest state is current. */
  onConnection(isUp: boolean): void;
}

type Message =
  | { readonly type: 'hello'; readonly cursor: string; readonly complete: boolean; readonly events: ClusterEvent[] }
  | { readonly type: 'event'; readonly event: ClusterEvent }
  | { readonly type: 'health'; readonly cluster: ClusterSummary }
  | {
      readonly type: 'state';
      readonly cluster: Cluster;
      readonly nodes: NodeDocument[];
      readonly sample: Sample | null;
    };

const RETRY_MS = 1000;
/** The manager sends a message every second, or every two while nodes hang. One that hangs itself closes no connection. */
export const SILENCE_MS = 4000;
const TOKEN_EXPIRED = 4401;

/** Follows the live feed, and resumes after the last event when it reconnects. Returns a function that stops it. */
export function follow(listener: LiveListener): () => void {
  let cursor: string | undefined;
  let socket: WebSocket | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const token = storedToken();
  const schedule = (next: () => void, ms: number): void => {
    clearTimeout(timer);
    timer = setTimeout(next, ms);
  };
  const disconnect = (): void => {
    clearTimeout(timer);
    if (socket !== undefined) Object.assign(socket, { onmessage: null, onclose: null }).close();
  };
  const reconnect = (): void => {
    disconnect();
    listener.onConnection(false);
    // A refused WebSocket gives no status, so a request finds out whether the session has ended.
    send('GET', '/applications', { timeoutMs: SILENCE_MS }).catch(() => {});
    schedule(connect, RETRY_MS);
  };
  const connect = (): void => {
    const url = new URL(cursor === undefined ? 'live' : `live?after=${cursor}`, location.href);
    url.protocol = url.protocol.replace('http', 'ws');
    socket = new WebSocket(url, ['memdb.live.v1', `token.${token}`]);
    schedule(() => {
      listener.onConnection(false);
      // Over a slow link, a handshake may need longer than a message.
      schedule(reconnect, SILENCE_MS);
    }, SILENCE_MS);
    socket.onmessage = ({ data }) => {
      schedule(reconnect, SILENCE_MS);
      take(JSON.parse(String(data)) as Message);
    };
    socket.onclose = ({ code }) => (code === TOKEN_EXPIRED ? noteRefusedToken(token) : reconnect());
  };
  const take = (message: Message): void => {
    switch (message.type) {
      case 'hello':
        cursor = message.cursor;
        listener.onEvents?.(message.events, !message.complete);
        break;
      case 'event':
        cursor = message.event.cursor;
        listener.onEvents?.([message.event], false);
        break;
      case 'state':
        listener.onState?.(message.cluster, message.nodes, message.sample);
        listener.onConnection(true);
        break;
      case 'health':
        listener.onSummary?.(message.cluster);
        listener.onConnection(true);
        break;
    }
  };
  connect();
  return disconnect;
}
