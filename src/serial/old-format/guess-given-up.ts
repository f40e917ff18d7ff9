import { HOPS_MAX, type KeyFacts } from '../choose-proposer.js';

/**
 * Whether a holder has given its key up by forwarding an operation, which below cluster format 6 no frame says. Just after a move
 * or over slow links the frame may be older than its ballot. The holder then gets it back, and insists by sending it again.
 */
export function guessGivenUp({ self, paths, hops }: KeyFacts, isContended: boolean): boolean {
  return paths.quicker[self] === undefined && (!isContended || hops >= HOPS_MAX - 2);
}
