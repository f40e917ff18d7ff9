import { TransferredSocketListener } from '../../platform/network/tcp-listener.js';
import type { ParentChannel } from '../../platform/process/parent-channel.js';
import { RemoteCalls } from '../../platform/process/remote-calls.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { ProcessContext } from '../../terminal/cli-io.js';
import { describeFailure } from '../../terminal/failure.js';
import { ServerProcess } from '../server-process.js';
import type { ProcessAssignment, ProcessCalls, SupervisorCalls } from './assignment.js';

/** Runs one node for the supervisor that started this process, until the supervisor stops it or dies. */
export async function runProcess(context: ProcessContext): Promise<ExitCode> {
  let server: ServerProcess | undefined;
  let assignment: ProcessAssignment;
  const ports = { redis: new TransferredSocketListener(), cluster: new TransferredSocketListener() };
  const calls: ProcessCalls = {
    reload: (next) => {
      assignment = next;
      if (next.lastReload.refusal === undefined) server?.reload('SIGHUP');
    },
    health: () => server?.health ?? { reason: 'the node is starting', isJoining: false },
    metrics: async () => (await server?.metricsText()) ?? '',
    addScript: (script) => server?.addScript(script),
    finishRedis: async () => await server?.finishRedis(),
    accept: (port, socket) => ports[port].acceptTransferredSocket(socket),
  };
  const supervisor = new RemoteCalls<SupervisorCalls>(process, calls);
  const first = await supervisor.call('assignment', undefined);
  if (first === undefined) throw new CliError('usage', ExitCode.usage, 'only `memdb server` starts its processes');
  assignment = first;
  const parent: ParentChannel = {
    send: (report) => void supervisor.call('report', report),
    onGone: (callback) => void process.once('disconnect', callback),
    close: () => {},
  };
  let isRedisPortOpen = false;
  void supervisor.call('whenRedisPortOpens', undefined).then(() => {
    isRedisPortOpen = true;
  });
  try {
    server = new ServerProcess({
      loaded: first,
      load: () => assignment,
      io: context.io,
      parent,
      version: context.version,
      supervised: {
        part: first.part,
        encryption: first.encryption,
        listenRedis: { redis: ports.redis.listen, cluster: ports.cluster.listen },
        isRedisPortOpen: () => isRedisPortOpen,
        shareScript: async (script) => await supervisor.call('shareScript', script),
        lastReload: () => assignment.lastReload,
        drain: () => void supervisor.call('drain', undefined),
      },
    });
    await server.start();
  } catch (error) {
    // The supervisor prints the failure.
    const { code, message, exitCode } = describeFailure(error, context);
    await supervisor.call('report', { kind: 'failed', code, message });
    return exitCode;
  }
  parent.send({ kind: 'started' });
  return await server.ended;
}
