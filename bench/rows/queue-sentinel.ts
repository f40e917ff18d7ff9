import { JobLedger } from '../../examples/job-ledger.js';
import type { Context } from '../context.js';
import { PRIMARY_NAME, SentinelGroup } from '../peers/sentinel.js';
import { requireValkey } from '../peers/valkey.js';

const JOBS = 20_000;
const KILLS = 3;
/** When a killed primary is started again: after this part of the jobs between two kills. It is killed after a third. */
const RESTARTS = { 'after the fail-over': 2 / 3, 'at once': 0 };

/** The jobs of `examples/job-queue.ts` on Valkey with Sentinel, whose primary is killed: how many are lost? */
export async function sentinelNotes(context: Context): Promise<void> {
  requireValkey();
  for (const [when, restartAt] of Object.entries(RESTARTS)) {
    const group = await SentinelGroup.start(context.children);
    const sentinels = group.sentinelPorts.map((port) => ({ host: '127.0.0.1', port }));
    const ledger = new JobLedger({ sentinels, name: PRIMARY_NAME });
    for (let turn = 0; turn < KILLS; turn++) {
      const jobsAt = (part: number): number => Math.round((JOBS * (turn + part)) / KILLS);
      const adding = ledger.addUpTo(jobsAt(1));
      await ledger.untilAcknowledged(jobsAt(1 / 3));
      const port = await group.killPrimary();
      await ledger.untilAcknowledged(jobsAt(restartAt));
      await group.launch(port);
      await adding;
      await group.untilHealthy();
    }
    const { acknowledged, lost, doneAgain } = await ledger.finish();
    await group.stop();
    context.notes.push(
      `Valkey with Sentinel, primary killed ${KILLS} times and started ${when}: ` +
        `${acknowledged} jobs acknowledged, ${lost} lost, ${doneAgain} done more than once`,
    );
  }
}
