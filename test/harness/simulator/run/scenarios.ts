import { FollowedSpaces } from '../actors/spaces/followed-spaces.js';
import { IndexedSpaces } from '../actors/spaces/indexed-spaces.js';
import { JobSpaces } from '../actors/spaces/job-spaces.js';
import { simulateAtomicClocks } from '../scenarios/atomic-clocks.js';
import { simulateBatons } from '../scenarios/batons.js';
import { simulateBursts } from '../scenarios/bursts.js';
import { simulateContest } from '../scenarios/contest.js';
import { simulateCopies } from '../scenarios/copies.js';
import { simulateCounterexamples } from '../scenarios/counterexamples.js';
import { simulateCrowding } from '../scenarios/crowding.js';
import { simulateDistantWrites } from '../scenarios/distant-writes.js';
import { simulateDuels } from '../scenarios/duels.js';
import { simulateErasures } from '../scenarios/erasures.js';
import { simulateEveryCall } from '../scenarios/every-call.js';
import { simulateFollow } from '../scenarios/follow.js';
import { simulateFormerSelves } from '../scenarios/former-selves.js';
import { simulateFullDisks } from '../scenarios/full-disks.js';
import { simulateFullMemory } from '../scenarios/full-memory.js';
import { simulateGossip } from '../scenarios/gossip.js';
import { simulateGrowth } from '../scenarios/growth.js';
import { simulateHalfFailures } from '../scenarios/half-failures.js';
import { simulateHandOvers } from '../scenarios/hand-overs.js';
import { simulateHedges } from '../scenarios/hedges.js';
import { simulateInspection } from '../scenarios/inspection.js';
import { simulateJoins } from '../scenarios/joins.js';
import { simulateKeptIndexes } from '../scenarios/kept-indexes.js';
import { simulateKeyRotations } from '../scenarios/key-rotations.js';
import { simulateLateCopies } from '../scenarios/late-copies.js';
import { simulateLateWrites } from '../scenarios/late-writes.js';
import { simulateLostNodes } from '../scenarios/lost-nodes.js';
import { simulateMemory } from '../scenarios/memory.js';
import { simulateObsoleteRequests } from '../scenarios/obsolete-requests.js';
import { simulateOldLogs } from '../scenarios/old-logs.js';
import { simulateOrder } from '../scenarios/order.js';
import { simulateOverload } from '../scenarios/overload.js';
import { simulatePipelines } from '../scenarios/pipelines.js';
import { simulatePromotions } from '../scenarios/promotions.js';
import { simulateQuestions } from '../scenarios/questions.js';
import { simulateRanges } from '../scenarios/ranges.js';
import { simulateRecipes } from '../scenarios/recipes.js';
import { simulateReconnects } from '../scenarios/reconnects.js';
import { simulateResets } from '../scenarios/resets.js';
import { simulateRestarts } from '../scenarios/restarts.js';
import { simulateRights } from '../scenarios/rights.js';
import { simulateRoundlessReads } from '../scenarios/roundless-reads.js';
import { simulateSentinel } from '../scenarios/sentinel.js';
import { simulateServers } from '../scenarios/servers.js';
import { simulateSilences } from '../scenarios/silences.js';
import { simulateSlowHolders } from '../scenarios/slow-holders.js';
import { simulateSlowPages } from '../scenarios/slow-pages.js';
import { simulateSmallestSettings } from '../scenarios/smallest-settings.js';
import { recoveryOf, simulateSpaceRecovery } from '../scenarios/space-recovery.js';
import { simulateSpreading } from '../scenarios/spreading.js';
import { simulateStarts } from '../scenarios/starts.js';
import { simulateStorageSettings } from '../scenarios/storage-settings.js';
import { simulateTurns } from '../scenarios/turns.js';
import { simulateWakeUps } from '../scenarios/wake-ups.js';
import type { RunReport, SimulateOptions } from './simulate.js';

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
  ['erasures', simulateErasures],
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
  ['space-recovery', simulateSpaceRecovery],
  ['changes-recovery', recoveryOf('changes-recovery', FollowedSpaces)],
  ['tables-recovery', recoveryOf('tables-recovery', IndexedSpaces)],
  ['jobs-recovery', recoveryOf('jobs-recovery', JobSpaces)],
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
