import { gossipLoad } from './gossip-load.js';

/** `npm run gossip-load -- 1000`: prints the gossip traffic of one node in an idle cluster of that size. */
for (const text of process.argv.slice(2)) {
  const { messages, bytes } = gossipLoad(Number(text));
  process.stdout.write(
    `${text} nodes: each sends ${messages.toFixed(2)} messages and ${bytes.toFixed(0)} bytes a second\n`,
  );
}
