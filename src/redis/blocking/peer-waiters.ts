import { keyHash, textBytes, viewOf } from '@memdb/protocol';
import { TopicKind } from '../../messages/interests.js';

/** The connection over which a peer announces its waiters. They end with it. */
interface Peer {
  readonly closed: boolean;
}

/** A waiter's place in the line of one key. */
export interface PeerWaiter {
  readonly peer: Peer;
  readonly line: number;
  readonly ticket: number;
}

const [TICKET_BYTES, LINE_BYTES] = [8, 4];
/** A waiter has no place in the lines of further keys. */
const ANNOUNCED_LINES_MAX = 4096;

/** The number by which nodes name the line of a key and type. If two keys share one, a pop may be late, but not wrong. */
export function lineOf(name: string): number {
  const bytes = textBytes(name);
  return keyHash(bytes, viewOf(bytes), 0, bytes.length, 0) >>> 2;
}

export function waiterTopicOf(ticket: number, lines: readonly number[]): string {
  const announced = lines.slice(0, ANNOUNCED_LINES_MAX);
  const bytes = Buffer.allocUnsafe(TICKET_BYTES + LINE_BYTES * announced.length);
  let at = bytes.writeDoubleLE(ticket);
  for (const line of announced) at = bytes.writeUInt32LE(line, at);
  return TopicKind.waiter + bytes.toString('latin1');
}

/** The clients that wait at the other nodes, as far as this one has heard. It decides only whose turn it is. */
export class PeerWaiters {
  /** For each peer and line, the tickets in the order in which their clients fell asleep. */
  readonly #peers: Map<Peer, Map<number, Set<number>>> = new Map();
  #lastTicket = 0;

  /** A ticket is the time in microseconds, but above all that this node has seen, so a slow clock is no advantage. */
  nextTicket(wallMs: number): number {
    this.#lastTicket = Math.max(this.#lastTicket + 1, Math.floor(1000 * wallMs));
    return this.#lastTicket;
  }

  /** Notes that a peer's waiter has come or gone. Calls `onLeft` for each line that it has left. */
  update(peer: Peer, topic: string, isWaiting: boolean, onLeft: (line: number) => void): void {
    const bytes = Buffer.from(topic.slice(1), 'latin1');
    const ticket = bytes.length < TICKET_BYTES ? Number.NaN : bytes.readDoubleLE();
    if (!Number.isSafeInteger(2 * ticket)) return;
    this.#lastTicket = Math.max(this.#lastTicket, ticket);
    const lines = this.#linesOf(peer);
    for (let at = TICKET_BYTES; at + LINE_BYTES <= bytes.length; at += LINE_BYTES) {
      const line = bytes.readUInt32LE(at);
      const tickets = lines.get(line);
      if (isWaiting) lines.set(line, (tickets ?? new Set<number>()).add(ticket));
      else if (tickets?.delete(ticket) === true) {
        if (tickets.size === 0) lines.delete(line);
        onLeft(line);
      }
    }
  }

  #linesOf(peer: Peer): Map<number, Set<number>> {
    let lines = this.#peers.get(peer);
    if (lines !== undefined) return lines;
    for (const other of this.#peers.keys()) if (other.closed) this.#peers.delete(other);
    lines = new Map();
    this.#peers.set(peer, lines);
    return lines;
  }

  /** How many came before this ticket, up to `most`. */
  countAhead(line: number, ticket: number, most: number): number {
    let count = 0;
    for (const [peer, lines] of this.#peers) {
      if (peer.closed) continue;
      for (const other of lines.get(line) ?? []) {
        if (other >= ticket || count === most) break;
        count++;
      }
    }
    return count;
  }

  firstOf(line: number): PeerWaiter | undefined {
    let first: PeerWaiter | undefined;
    for (const [peer, lines] of this.#peers) {
      const [ticket] = lines.get(line) ?? [];
      if (!peer.closed && ticket < (first?.ticket ?? Number.POSITIVE_INFINITY)) first = { peer, line, ticket };
    }
    return first;
  }

  /** If that waiter is still there, its node does not act, and all its present waiters lose their places. */
  passOver({ peer, line, ticket }: PeerWaiter): void {
    if (this.#peers.get(peer)?.get(line)?.has(ticket) === true) this.#peers.delete(peer);
  }
}
