import { bodiesTarget } from './bodies-target.js';
import { framesTarget } from './frames-target.js';
import type { FuzzTarget } from './fuzz.js';
import { handshakeTarget } from './handshake-target.js';
import { logTarget } from './log-target.js';
import { clientTarget, peerTarget } from './node-targets.js';
import { rdbTarget } from './rdb-target.js';
import { redisTargets } from './redis-targets.js';

export const targets: readonly FuzzTarget[] = [
  framesTarget,
  bodiesTarget,
  handshakeTarget,
  logTarget,
  rdbTarget,
  clientTarget,
  peerTarget,
  ...redisTargets,
];
