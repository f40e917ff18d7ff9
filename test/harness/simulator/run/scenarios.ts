import type { RunReport, SimulateOptions } from './simulate.js';
import { simulateAtomicClocks } from './simulate-atomic-clocks.js';
import { simulateBatons } from './simulate-batons.js';
import { simulateBursts } from './simulate-bursts.js';
import { simulateContest } from './simulate-contest.js';
import { simulateCopies } from './simulate-copies.js';
import { simulateCounterexamples } from './simulate-counterexamples.js';
import { simulateCrowding } from './simulate-crowding.js';
import { simulateDistantWrites } from './simulate-distant-writes.js';
import { simulateDuels } from './simulate-duels.js';
import { simulateEveryCall } from './simulate-every-call.js';
import { simulateFollow } from './simulate-follow.js';
import { simulateFormerSelves } from './simulate-former-selves.js';
import { simulateFullDisks } from './simulate-full-disks.js';
import { simulateFullMemory } from './simulate-full-memory.js';
import { simulateGossip } from './simulate-gossip.js';
import { simulateGrowth } from './simulate-growth.js';
import { simulateHalfFailures } from './simulate-half-failures.js';
import { simulateHandOvers } from './simulate-hand-overs.js';
import { simulateHedges } from './simulate-hedges.js';
import { simulateInspection } from './simulate-inspection.js';
import { simulateJoins } from './simulate-joins.js';
import { simulateKeptIndexes } from './simulate-kept-indexes.js';
import { simulateKeyRotations } from './simulate-key-rotations.js';
import { simulateLateCopies } from './simulate-late-copies.js';
import { simulateLateWrites } from './simulate-late-writes.js';
import { simulateLostNodes } from './simulate-lost-nodes.js';
import { simulateMemory } from './simulate-memory.js';
import { simulateObsoleteRequests } from './simulate-obsolete-requests.js';
import { simulateOldLogs } from './simulate-old-logs.js';
import { simulateOrder } from './simulate-order.js';
import { simulateOverload } from './simulate-overload.js';
import { simulatePipelines } from './simulate-pipelines.js';
import { simulatePromotions } from './simulate-promotions.js';
import { simulateQuestions } from './simulate-questions.js';
import { simulateRanges } from './simulate-ranges.js';
import { simulateRecipes } from './simulate-recipes.js';
import { simulateReconnects } from './simulate-reconnects.js';
import { simulateResets } from './simulate-resets.js';
import { simulateRestarts } from './simulate-restarts.js';
import { simulateRights } from './simulate-rights.js';
import { simulateRoundlessReads } from './simulate-roundless-reads.js';
import { simulateSentinel } from './simulate-sentinel.js';
import { simulateServers } from './simulate-servers.js';
import { simulateSilences } from './simulate-silences.js';
import { simulateSlowHolders } from './simulate-slow-holders.js';
import { simulateSlowPages } from './simulate-slow-pages.js';
import { simulateSmallestSettings } from './simulate-smallest-settings.js';
import { simulateSpreading } from './simulate-spreading.js';
import { simulateStarts } from './simulate-starts.js';
import { simulateStorageSettings } from './simulate-storage-settings.js';
import { simulateTurns } from './simulate-turns.js';
import { simulateWakeUps } from './simulate-wake-ups.js';

type Simulation = (options: SimulateOptions) => RunReport | Promise<RunReport>;

/** Loads with a script and checks of their own. */
export const SCENARIOS: ReadonlyMap<string, Simulation> = new Map<string, Simulation>([
  ['gossip', simulateGossip],
  ['contest', simulateContest],
  ['starts', simulateStarts],
  ['wishes', simulateObsoleteRequests],
  ['joins', simulateJoins],
  ['growth', simulateGrowth],
  ['crowding', simulateCrowding],
  ['late-writes', simulateLateWrites],
  ['promotions', simulatePromotions],
  ['copies', simulateCopies],
  ['former-selves', simulateFormerSelves],
  ['servers', simulateServers],
  ['overload', simulateOverload],
  ['slow-holders', simulateSlowHolders],
  ['slow-pages', simulateSlowPages],
  ['hand-overs', simulateHandOvers],
  ['old-logs', simulateOldLogs],
  ['bursts', simulateBursts],
  ['duels', simulateDuels],
  ['half-failures', simulateHalfFailures],
  ['silences', simulateSilences],
  ['every-call', simulateEveryCall],
  ['spreading', simulateSpreading],
  ['hedges', simulateHedges],
  ['key-rotations', simulateKeyRotations],
  ['resets', simulateResets],
  ['reconnects', simulateReconnects],
  ['pipelines', simulatePipelines],
  ['order', simulateOrder],
  ['late-copies', simulateLateCopies],
  ['lost-nodes', simulateLostNodes],
  ['memory', simulateMemory],
  ['inspection', simulateInspection],
  ['turns', simulateTurns],
  ['wake-ups', simulateWakeUps],
  ['questions', simulateQuestions],
  ['restarts', simulateRestarts],
  ['full-disks', simulateFullDisks],
  ['full-memory', simulateFullMemory],
  ['recipes', simulateRecipes],
  ['kept-indexes', simulateKeptIndexes],
  ['rights', simulateRights],
  ['ranges', simulateRanges],
  ['follow', simulateFollow],
  ['atomic-clocks', simulateAtomicClocks],
  ['roundless-reads', simulateRoundlessReads],
  ['batons', simulateBatons],
  ['sentinel-incidents', simulateSentinel],
  ['counterexamples', simulateCounterexamples],
  ['distant-writes', simulateDistantWrites],
  ['smallest-settings', simulateSmallestSettings],
  ['storage-settings', simulateStorageSettings],
]);
