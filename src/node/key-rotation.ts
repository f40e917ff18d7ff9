import { capabilitiesOf, Opcode } from '@memdb/protocol';
import { formatOfFeatures } from '@memdb/protocol/internal';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { PEER_KEY_REVOCATION_GRACE_MS } from '../model/limits.js';
import { isSameSecret } from '../model/same-secret.js';
import type { Timer } from '../ports/timers.js';
import type { NodeOptions } from './options.js';

/** How often a key is offered to a peer that has not taken it, and may read its own keys file later. */
const OFFER_INTERVAL_MS = 500;
/** The pause between the redials of links to older releases, and the limit on their total, which is within the grace. */
const [REDIAL_PAUSE_MS, REDIAL_PAUSES_TOTAL_MS_MAX] = [200, 2000];

/** Moves this node's open links to the first `node` key of its keys file, and ends those that stay with a removed key. */
export class KeyRotation {
  readonly #links: ReadonlySet<PeerLink>;
  readonly #options: Pick<NodeOptions, 'keys' | 'timers'>;
  #offerTimer: Timer | undefined;

  constructor(links: ReadonlySet<PeerLink>, options: Pick<NodeOptions, 'keys' | 'timers'>) {
    this.#links = links;
    this.#options = options;
  }

  onKeysReloaded(): void {
    const { timers } = this.#options;
    this.#offerTimer ??= timers.start(0, () => this.#offerPreferredKey());
    const revoked = [...this.#links].filter((link) => this.#hasRemovedKey(link));
    const pauseMs = Math.min(REDIAL_PAUSE_MS, REDIAL_PAUSES_TOTAL_MS_MAX / revoked.length);
    for (const [at, link] of revoked.entries()) {
      const proven = link.key?.proven;
      timers.start(canRekey(link) ? PEER_KEY_REVOCATION_GRACE_MS : at * pauseMs, () => {
        if (link.key?.proven === proven && this.#hasRemovedKey(link)) link.reset('its key was removed');
      });
    }
  }

  #offerPreferredKey(): void {
    const { keys, timers } = this.#options;
    this.#offerTimer = undefined;
    const preferred = keys.preferred('node');
    if (preferred === undefined) return;
    for (const link of this.#links) {
      if (link.key === undefined || link.key.isSettledOn(preferred)) continue;
      if (canRekey(link)) link.send(Opcode.rekey, link.key.offer(preferred));
      this.#offerTimer ??= timers.start(OFFER_INTERVAL_MS, () => this.#offerPreferredKey());
    }
  }

  #hasRemovedKey({ key }: PeerLink): boolean {
    return key !== undefined && !isSameSecret(this.#options.keys.secret('node', key.proven.id), key.proven.secret);
  }
}

function canRekey({ features }: PeerLink): boolean {
  return capabilitiesOf(formatOfFeatures(features)).rekeying;
}
