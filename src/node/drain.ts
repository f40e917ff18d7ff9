import { GOODBYE_WAIT_MS } from '../model/limits.js';
import type { Timer } from '../ports/timers.js';
import { type ReplyError, refusal } from '../requests/replies.js';
import type { ClusterComponents } from './cluster-components.js';
import type { NodeOptions } from './options.js';
import type { NodeComponents } from './recovery.js';
import type { ServingComponents } from './serving.js';

/** How often a draining node checks whether all requests are answered. */
const DRAIN_POLL_MS = 10;
/** Time for the other nodes to read a stopping node's goodbye, and for their last forwarded requests to arrive. */
const PEER_GOODBYE_MS = 100;
/** How long a stopping node waits for the others to take its atomic databases. */
const HAND_OVERS_MS = 1000;
/** How long a stopping node waits for the others to acknowledge the end of its messages. */
const MESSAGES_END_MS = 500;

export const SHUTTING_DOWN_ERROR: ReplyError = refusal('shutting-down', 'this node is stopping; ask another one');

export interface DrainOptions {
  readonly ports: NodeOptions;
  readonly replies: NodeComponents['replies'];
  readonly serving: ServingComponents | undefined;
  readonly cluster: () => ClusterComponents | undefined;
  /** How long to wait for the answers to accepted requests. */
  readonly answerTimeoutMs: () => number;
  readonly sendRedisClientsAway: (done: () => void) => void;
  readonly onDrained: () => void;
}

/** Sends clients and peers elsewhere, and waits until the node may close. Returns a function that ends the wait. */
export function drainNode(options: DrainOptions): () => void {
  const { ports, replies, serving, cluster, answerTimeoutMs, sendRedisClientsAway, onDrained } = options;
  const server = serving?.server;
  serving?.changes.stop();
  server?.stopAccepting();
  let hasRedisClients = true;
  sendRedisClientsAway(() => {
    hasRedisClients = false;
  });
  cluster()?.watches.refuseAll(SHUTTING_DOWN_ERROR);
  for (const session of server?.clientSessions ?? []) replies.sendGoodbye(session, SHUTTING_DOWN_ERROR);
  const spreader = cluster()?.replication.serial.spreader;
  spreader?.leave();
  const { timers, clock } = ports;
  const beganMs = clock.monotonicMs();
  const broker = serving?.broker;
  let timer: Timer | undefined;
  let endedAtMs: number | undefined;
  /** From when on the peers have sent their last requests; undefined until they are told. */
  let peersGoneAtMs: number | undefined;
  const poll = (): void => {
    const tookMs = clock.monotonicMs() - beganMs;
    // After a goodbye each peer would choose a proposer of its own, and bid against the heir.
    if (peersGoneAtMs === undefined && ((spreader?.handOvers.size ?? 0) === 0 || tookMs > HAND_OVERS_MS)) {
      const peers = server?.peerSessionsThatHeedGoodbye ?? [];
      for (const session of peers) replies.sendGoodbye(session, SHUTTING_DOWN_ERROR);
      peersGoneAtMs = tookMs + (peers.length === 0 ? 0 : PEER_GOODBYE_MS);
    }
    const isAnswered = ((cluster()?.replication.pending ?? 0) === 0 && !hasRedisClients) || tookMs > answerTimeoutMs();
    const isAlone = tookMs > GOODBYE_WAIT_MS || (server?.clientSessions ?? []).length === 0;
    if (isAnswered && isAlone) {
      broker?.end();
      endedAtMs ??= tookMs;
    }
    const isHeard = endedAtMs !== undefined && (broker?.isEnding !== true || tookMs - endedAtMs > MESSAGES_END_MS);
    if (isAnswered && isHeard && peersGoneAtMs !== undefined && tookMs >= peersGoneAtMs) onDrained();
    else timer = timers.start(DRAIN_POLL_MS, poll);
  };
  poll();
  return () => {
    if (timer !== undefined) timers.stop(timer);
  };
}
