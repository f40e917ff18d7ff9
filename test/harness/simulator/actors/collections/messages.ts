import type { Value } from '../../checks/collection-model.js';
import type { WorkloadContext } from '../../run/workload.js';
import type { RedisConnection } from '../redis-connection.js';
import { Incidents } from './incidents.js';
import { decoded } from './words.js';

/** The messages of one publishing connection are `<its number>.<0, 1, …>`. */
interface Published {
  readonly channel: string;
  readonly text: string;
  readonly host: string;
  readonly sentMs: number;
  isAcknowledged: boolean;
  isRefused: boolean;
}

interface Subscription {
  readonly channel: string;
  readonly connection: RedisConnection;
  readonly heard: string[];
  confirmedMs: number;
}

const CHANNELS = ['news', 'notes'];
const MESSAGES_MAX = 12;

/**
 * PUBLISH and SUBSCRIBE (docs/design/messages.md). A subscriber hears a message at most once, and those of one
 * connection in their order. It hears every acknowledged message that was sent after its confirmation, unless its
 * connection is closed first.
 */
export class Messages extends Incidents {
  readonly #publishers: Published[][] = [];
  readonly #subscriptions: Subscription[] = [];

  constructor(context: WorkloadContext) {
    super(context, 'messages', 0.3);
  }

  get activity(): Record<string, number> {
    return { messages_heard: this.#subscriptions.reduce((sum, { heard }) => sum + heard.length, 0) };
  }

  protected async stage(): Promise<void> {
    const connection = await this.connect();
    const channel = this.random.pick(CHANNELS);
    await (this.random.chance(0.3) ? this.#subscribe(connection, channel) : this.#publish(connection, channel));
  }

  async #subscribe(connection: RedisConnection, channel: string): Promise<void> {
    const subscription: Subscription = { channel, connection, heard: [], confirmedMs: Number.POSITIVE_INFINITY };
    connection.onPush = (push) => subscription.heard.push(`${(decoded(push) as Value[]).at(-1)}`);
    const words = this.random.chance(0.3) ? ['PSUBSCRIBE', `${channel}*`] : ['SUBSCRIBE', channel];
    if (typeof (await this.ask(connection, words)) === 'string') connection.close();
    else subscription.confirmedMs = this.context.world.nowMs;
    this.#subscriptions.push(subscription);
  }

  async #publish(connection: RedisConnection, channel: string): Promise<void> {
    const { random, context } = this;
    const all: Published[] = [];
    const number = this.#publishers.push(all);
    const publish = async (text: string): Promise<void> => {
      const { host } = connection;
      const message = { channel, text, host, sentMs: context.world.nowMs, isAcknowledged: false, isRefused: false };
      all.push(message);
      const answer = await this.ask(connection, ['PUBLISH', channel, text]);
      message.isRefused = answer === 'void';
      message.isAcknowledged = typeof answer === 'object';
    };
    const answers: Promise<void>[] = [];
    for (let left = 1 + random.below(MESSAGES_MAX); left > 0; left--) {
      answers.push(publish(`${number}.${all.length}`));
      if (random.chance(0.5)) await this.pause(random.below(60));
    }
    await Promise.all(answers);
    connection.close();
  }

  judge(): Promise<void> {
    for (const subscription of this.#subscriptions) {
      for (const published of this.#publishers) this.#judge(subscription, published);
    }
    return Promise.resolve();
  }

  #judge({ channel, connection, heard, confirmedMs }: Subscription, published: readonly Published[]): void {
    const who = `the subscriber that ${connection.host} confirmed at ${confirmedMs.toFixed(2)}`;
    const fail = (what: string): void => this.context.broken.add(`${who} ${what}`, channel);
    const places = heard.map((text) => published.findIndex((one) => one.text === text)).filter((at) => at !== -1);
    if (places.some((at, index) => at <= places[index - 1])) fail(`heard ${places.map((at) => published[at].text)}`);
    for (const [at, message] of published.entries()) {
      const { text, host, sentMs, isAcknowledged, isRefused } = message;
      const isForIt = message.channel === channel;
      const isDue = isForIt && isAcknowledged && sentMs > confirmedMs;
      if (places.includes(at)) {
        if (isRefused || !isForIt) fail(`heard ${text}, which was refused or is of another channel`);
      } else if (isDue && (!connection.isClosed || places.some((later) => later > at)))
        fail(`missed ${text}, which was sent to ${host} at ${sentMs.toFixed(2)}, and was not closed`);
    }
  }
}
