import type { LoadedConfig } from '../config/load-config.js';
import { openParentChannel } from '../platform/process/parent-channel.js';
import type { ExitCode } from '../terminal/cli-error.js';
import type { ProcessContext } from '../terminal/cli-io.js';
import { describeFailure } from '../terminal/failure.js';
import { requireTlsOfNewNode } from './plain-ports.js';
import { runProcess } from './processes/run-process.js';
import { needsSupervisor, Supervisor } from './processes/supervisor.js';
import { ServerProcess } from './server-process.js';

export interface RunServerOptions {
  /** Reads the configuration; called again for each reload. */
  readonly load: () => LoadedConfig;
  /** True if `memdb dev` started this process, which then reports its state to that parent and exits with it. */
  readonly withParent: boolean;
  /** True if the supervisor of a multi-process server started this process and supplies its configuration. */
  readonly isSupervised: boolean;
  readonly context: ProcessContext;
}

/** Runs a server until a stop is requested. Throws if it cannot start. */
export async function runServer(options: RunServerOptions): Promise<ExitCode> {
  if (options.isSupervised) return await runProcess(options.context);
  const parent = options.withParent ? openParentChannel() : undefined;
  try {
    const loaded = options.load();
    requireTlsOfNewNode(loaded.config, options.context.io);
    if (needsSupervisor(loaded.config)) return await new Supervisor(loaded, options.load, options.context.io).run();
    const server = new ServerProcess({
      loaded,
      load: options.load,
      io: options.context.io,
      parent,
      version: options.context.version,
    });
    await server.start();
    return await server.ended;
  } catch (error) {
    const { code, message } = describeFailure(error, options.context);
    parent?.send({ kind: 'failed', code, message });
    parent?.close();
    throw error;
  }
}
