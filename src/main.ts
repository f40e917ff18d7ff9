import { commandsFor } from './cli/command-table.js';
import { runCli } from './cli/program.js';
import { withoutSecrets } from './cli/without-secrets.js';
import { ownVersion } from './platform/own-version.js';
import { hideSecretsOfCommandLine } from './platform/process/hide-secrets.js';
import { processIo } from './terminal/process-io.js';

/** The process: `bin/memdb.js` starts it. */
hideSecretsOfCommandLine(withoutSecrets);
const io = processIo();
const code = await runCli({
  arguments: process.argv.slice(2),
  version: ownVersion(),
  io,
  commandsFor,
  // Commands that talk to no cluster start without the client.
  connect: async (target, options) => (await import('@memdb/client')).connect(target, options),
});
// A node that failed to start leaves threads and listeners behind, so exit explicitly once the output is written.
io.end(code);
