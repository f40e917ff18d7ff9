import { messageLoad } from './message-load.js';

/** `npm run message-load -- 3 12 48`: prints the messages of clusters of those sizes, with both placements. */
const sizes = process.argv.slice(2).map(Number);
if (sizes.length === 0 || !sizes.every((nodes) => Number.isInteger(nodes) && nodes > 0)) {
  process.stderr.write('give numbers of nodes, as in: npm run message-load -- 3 12 48\n');
  process.exit(2);
}
for (const nodes of sizes) {
  for (const placement of ['copysets', 'scattered']) {
    const { atRest, set, cache } = await messageLoad(nodes, placement === 'scattered');
    process.stdout.write(
      `${nodes} nodes, ${placement}: ${set.toFixed(2)} messages for a set, ${cache.toFixed(2)} for a Redis command; a node at rest sends ${atRest.toFixed(0)} a second\n`,
    );
  }
}
