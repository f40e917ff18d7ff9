import { RedisStage } from '../../harness/simulator/world/redis-stage.js';
import { fromResp } from './entry-points.js';

/** Starts one simulated node. The result sends it commands as a pipeline, and returns the last reply, with commas between its parts. */
export function loneNode(): (...lines: string[]) => Promise<string> {
  const stage = new RedisStage({ nodes: 1, replicationFactor: 1, hasUsualFuel: true });
  return async (...lines) => {
    const replies = await stage.call('n1', ...lines.map((line) => line.split(' ')));
    return `${fromResp(replies.at(-1) ?? '')}`;
  };
}
