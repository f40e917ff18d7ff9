import { APPLICATION_NAME } from '@memdb/protocol';
import { FIXED_TOKEN_NAME, type LogFields, type ManagerTelemetry } from '../options.js';
import { describeAction, type Failure } from './action-texts.js';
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

  /** Records a login or a logout. */
  noteSession(actor: Actor, action: 'login' | 'logout'): void {
    this.#log(actor, action, 'done');
    this.#events.add(action, 'info', `${actor.name} logged ${action === 'login' ? 'in' : 'out'}.`);
  }

  noteWrongKey(address: string): void {
    this.#log({ name: 'somebody', address }, 'login', 'wrong-key');
    this.#events.add('login', 'warning', `A login${address && ` from ${address}`} was refused: the key was wrong.`);
  }

  /** Records an action, which has worked unless it has a `failure`. */
  note(actor: Actor, action: string, failure: Failure | undefined, fields: LogFields = {}, node?: number): void {
    this.#log(actor, action, failure?.code ?? 'done', { ...(node === undefined ? {} : { node }), ...fields });
    const { text, isGrave } = describeAction(action, targetOf(fields, node), failure);
    const who = actor.name === FIXED_TOKEN_NAME ? 'A script with the fixed token' : actor.name;
    this.#events.add('action', isGrave ? 'warning' : 'info', `${who} ${text}`, node);
  }

  #log({ name: actor, address: from }: Actor, action: string, outcome: string, fields: LogFields = {}): void {
    this.#telemetry.log(outcome === 'done' ? 'info' : 'warn', 'audit', { actor, from, action, outcome, ...fields });
  }
}

function targetOf({ application }: LogFields, node: number | undefined): string {
  if (node !== undefined) return `node ${node}`;
  if (application === undefined) return 'the cluster';
  return APPLICATION_NAME.test(`${application}`) ? `the application ${application}` : 'an application';
}
