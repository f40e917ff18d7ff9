import { type BodyReader, BodyWriter, byteText, Opcode, textBytes } from '@memdb/protocol';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { NamedSource, ScriptSources } from '../model/script-sources.js';

/**
 * A script's source crosses a connection between nodes once (PROTOCOL.md, "Commands"). The sender decides what the receiver keeps, so
 * a proposer never lacks a script, and no call is sent again out of its order.
 */

/** What a node keeps for all its peers together. Each peer uses an equal part. */
const KEPT_BYTES_MAX: number = 16 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 256;
const SHA_BYTES_MAX = 64;

interface Kept {
  readonly shas: Set<string>;
  bytes: number;
}

type Link = Pick<PeerLink, 'peer' | 'send'>;

/** The scripts that other nodes keep for this one. Hot path. */
export class SentScripts {
  readonly #links: readonly (Link | undefined)[];
  /** By the handshake of a connection. */
  readonly #kept: WeakMap<object, Kept> = new WeakMap();

  constructor(links: readonly (Link | undefined)[]) {
    this.#links = links;
  }

  /** Names the scripts of the next request on a link that is up. */
  announce(link: Link, scripts: ScriptSources): void {
    const connection = link.peer as object;
    const kept = this.#kept.get(connection) ?? { shas: new Set(), bytes: 0 };
    const before = kept.bytes;
    const body = new BodyWriter().u32(scripts.length);
    for (const { sha, source } of scripts) {
      const isNew = !kept.shas.has(sha);
      body.string(sha).flag(isNew);
      if (!isNew) continue;
      body.u32(source.length).bytes(textBytes(source));
      kept.shas.add(sha);
      kept.bytes += source.length + ENTRY_OVERHEAD_BYTES;
    }
    const isFull = kept.bytes !== before && kept.bytes > KEPT_BYTES_MAX / this.#links.filter(Boolean).length;
    if (isFull) this.#kept.delete(connection);
    else this.#kept.set(connection, kept);
    link.send(Opcode.scripts, body.flag(isFull).finish());
  }
}

/** The scripts that have come over one connection of another node. Hot path. */
export class ReceivedScripts {
  readonly #kept: Map<string, NamedSource> = new Map();
  #announced: ScriptSources | undefined = undefined;

  /** Throws `ProtocolError`. */
  onAnnouncement(body: BodyReader): void {
    const scripts: NamedSource[] = [];
    for (let left = body.u32('count'); left > 0; left--) {
      const sha = body.string(SHA_BYTES_MAX, 'sha');
      if (body.flag('is new')) this.#kept.set(sha, { sha, source: byteText(body.brief(body.u32('length'), 'source')) });
      scripts.push(this.#kept.get(sha) ?? body.fail(`the script ${sha} was not sent`));
    }
    if (body.flag('forget')) this.#kept.clear();
    body.finish();
    this.#announced = scripts;
  }

  /** The scripts of the request that has just arrived. */
  take(): ScriptSources | undefined {
    const scripts = this.#announced;
    this.#announced = undefined;
    return scripts;
  }
}
