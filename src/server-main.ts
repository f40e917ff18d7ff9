import { serverCommand } from './cli/commands/server.js';
import { runCli } from './cli/program.js';
import { runServer } from './daemon/run-server.js';
import { ownVersion } from './platform/own-version.js';
import { processIo } from './terminal/process-io.js';

/**
 * `memdb server` without the other commands. It is bundled into one file, which `bin/memdb.js` starts from V8's code
 * cache (docs/decisions/runtime.md). When that file is out of date, `main.ts` does the same job.
 */
const io = processIo();
void runCli({
  arguments: process.argv.slice(2),
  version: ownVersion(),
  io,
  commandsFor: async () => [serverCommand(runServer)],
  connect: async () => {
    throw new Error('a node does not connect as a client');
  },
}).then((code) => io.end(code));
