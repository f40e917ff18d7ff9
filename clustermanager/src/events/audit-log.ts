import { APPLICATION_NAME } from '@memdb/protocol';
import type { LogFields, ManagerTelemetry } from '../options.js';
import type { EventLog } from './event-log.js';

/** The person or program that sent a request. */
export interface Actor {
  /** The sender's name, taken from its bearer token. */
  readonly name: string;
  /** The sender's IP address. */
  readonly address: string;
}

/** Records each action with its actor and its outcome: as a log line, and as an event in the live feed. */
export class AuditLog {
  readonly #telemetry: ManagerTelemetry;
  readonly #events: EventLog;

  constructor(telemetry: ManagerTelemetry, events: EventLog) {
    this.#telemetry = telemetry;
    this.#events = events;
  }

  /** Records an action in the audit log. `outcome` is `done`, or the error code if the action failed. */
  note(actor: Actor, action: string, outcome: string, fields: LogFields = {}, node?: number): void {
    this.#telemetry.log(outcome === 'done' ? 'info' : 'warn', 'audit', {
      ...{ actor: actor.name, from: actor.address, action, outcome },
      ...(node === undefined ? {} : { node }),
      ...fields,
    });
    if (action === 'login') {
      const isIn = outcome === 'done';
      const from = actor.address === '' ? '' : ` from ${actor.address}`;
      const message = isIn ? `${actor.name} logged in.` : `A login${from} was refused: ${outcome}.`;
      this.#events.add('login', isIn ? 'info' : 'warning', message);
      return;
    }
    const { application } = fields;
    const owner = typeof application === 'string' && APPLICATION_NAME.test(application) ? ` (${application})` : '';
    const target = node === undefined ? owner : ` node ${node}`;
    const severity = outcome === 'done' ? 'warning' : 'info';
    const ending = outcome === 'done' ? '' : `: ${outcome}`;
    this.#events.add('action', severity, `${actor.name} asked for ${action}${target}${ending}.`, node);
  }
}
