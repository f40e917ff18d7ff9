import type { Telemetry } from '../ports/telemetry.js';
import type { Timers } from '../ports/timers.js';

const CHECK_INTERVAL_MS = 5000;

/**
 * Warns about whatever holds up a start for some seconds, once for each reason. `reason` returns what the start waits
 * for now, and undefined when it is over. Returns a function that stops the checks.
 */
export function logLongWaits(timers: Timers, telemetry: Telemetry, reason: () => string | undefined): () => void {
  let lastSubject: string | undefined;
  const check = (): void => {
    const message = reason();
    if (message === undefined) return;
    const subject = message.replaceAll(/\d+/g, '');
    if (subject !== lastSubject) telemetry.log('warn', 'start-waits', { message });
    lastSubject = subject;
    timer = timers.start(CHECK_INTERVAL_MS, check, 'tick');
  };
  let timer = timers.start(CHECK_INTERVAL_MS, check, 'tick');
  return () => timers.stop(timer);
}
