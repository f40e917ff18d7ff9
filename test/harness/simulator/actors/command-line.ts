import type { Client } from '@memdb/client';
import type { RegisterCommand } from '../../../../src/cli/context/cli-context.js';
import { runCli } from '../../../../src/cli/program.js';
import type { CliIo } from '../../../../src/terminal/cli-io.js';
import type { SimPorts } from '../world/sim-world.js';

/** Runs `memdb` with these words on a simulated machine. The text has its output and its errors. */
export async function runCommand(
  ports: SimPorts,
  connect: () => Promise<Client>,
  commands: RegisterCommand[],
  words: readonly string[],
  ownIo: Partial<CliIo> = {},
): Promise<{ code: number; text: string }> {
  let text = '';
  const write = (data: string | Uint8Array): void => {
    text += Buffer.from(data).toString();
  };
  const io = {
    environment: { MEMDB_URL: `memdb://app:${'A'.repeat(43)}@n1:10000` },
    writeOutput: write,
    writeError: write,
    outputDrained: async () => {},
    canResolve: async () => true,
    nowMs: () => ports.clock.monotonicMs(),
    pause: (ms: number) => new Promise<void>((resolve) => ports.timers.start(ms, resolve)),
    ...ownIo,
  } as Partial<CliIo> as CliIo;
  const code = await runCli({ arguments: words, version: '0', io, commandsFor: async () => commands, connect });
  return { code, text };
}
