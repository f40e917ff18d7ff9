import type { Redis } from 'ioredis';

/** Holds the reply of each script back until Valkey and a replica have synced it. `WAITAOF` blocks its connection, so the scripts of one turn of the event loop share one. */
export function waitForDisks(redis: Redis): void {
  const send = redis.sendCommand.bind(redis);
  let synced: Promise<unknown> | undefined;
  const askLater = async (): Promise<unknown> => {
    await new Promise(setImmediate);
    synced = undefined;
    // A replica answers the first question before its sync, and unasked it reports only once a second.
    return await Promise.all([redis.wait(1, 0), redis.call('WAITAOF', 1, 1, 0)]);
  };
  redis.sendCommand = (command, stream) => {
    const reply = send(command, stream);
    if (!command.name.startsWith('eval')) return reply;
    synced ??= askLater();
    return Promise.all([reply, synced]).then(() => reply);
  };
}
