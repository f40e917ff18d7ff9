/** How the event feed words an action: what was done, what was tried, and whether it deserves a warning. `#` stands for its target. */
type Words = readonly [done: string, tried: string, isGrave?: true];

const OF_CLUSTER: Readonly<Record<string, Words>> = {
  kill: ['killed #', 'kill #', true],
  'graceful kill': ['stopped #', 'stop #', true],
  leave: ['let # leave', 'let # leave', true],
  remove: ['began to remove #', 'remove #', true],
  replace: ['marked # for replacement', 'mark # for replacement', true],
  disconnect: ["closed a client's connection to #", "close a client's connection to #"],
  rebalance: ['began a rebalance', 'begin a rebalance'],
  pause: ['paused the reconfiguration', 'pause the reconfiguration'],
  resume: ['resumed the reconfiguration', 'resume the reconfiguration'],
  abort: ['aborted the reconfiguration', 'abort the reconfiguration', true],
  compact: ['began to erase deleted values', 'erase deleted values'],
  'application-create': ['created #', 'create #'],
  'application-show': ['looked at the URLs of #', 'look at the URLs of #'],
  'application-set': ['changed #', 'change #'],
  'application-rotate': ['issued a second secret for #', 'issue a second secret for #'],
  'application-finishRotation': ['ended the earlier secret of #', 'end the earlier secret of #'],
  'application-remove': ['removed #', 'remove #', true],
};

const OF_DATA: Readonly<Record<string, Words>> = {
  set: ['stored a key of #', 'store a key of #'],
  cas: ['sent a conditional write to a key of #', 'send a conditional write to a key of #'],
  delete: ['deleted a key of #', 'delete a key of #'],
  'delete prefix': ['deleted keys of # by their prefix', 'delete keys of # by their prefix', true],
  'drop space': ['dropped a space of #', 'drop a space of #', true],
  'edit element': ['edited a collection of #', 'edit a collection of #'],
  'set expiry': ['changed the expiry of a key of #', 'change the expiry of a key of #'],
  'counter add': ['added to a counter of #', 'add to a counter of #'],
  'retry jobs': ['retried failed jobs of #', 'retry failed jobs of #'],
  'resume jobs': ['resumed held jobs of #', 'resume held jobs of #'],
  'delete jobs': ['deleted jobs of #', 'delete jobs of #', true],
  resolve: ['asked what became of an operation', 'find out what became of an operation'],
};

export interface Failure {
  readonly code: string;
  readonly detail: string;
  readonly outcome: 'not-applied' | 'unknown';
}

/** What follows the actor's name in the event of an action. */
export function describeAction(
  action: string,
  target: string,
  failure: Failure | undefined,
): { readonly text: string; readonly isGrave: boolean } {
  const words = OF_CLUSTER[action] ?? OF_DATA[action] ?? [`did "${action}" in #`, `do "${action}" in #`];
  const [done, tried, isGrave = false] = words;
  if (failure === undefined) return { text: `${done.replace('#', target)}.`, isGrave };
  // Viewers read events, and the detail of a call on data may quote that data.
  const why = action in OF_CLUSTER ? failure.detail.replace(/\.$/, '') : `the error is ${failure.code}`;
  const attempt = tried.replace('#', target);
  const text = failure.outcome === 'unknown' ? `tried to ${attempt}, which may have worked` : `could not ${attempt}`;
  return { text: `${text}: ${why}.`, isGrave: isGrave && failure.outcome === 'unknown' };
}
