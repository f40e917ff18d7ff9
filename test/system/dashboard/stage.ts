import { type Client, connect } from '@memdb/client';
import { Redis } from 'ioredis';
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from 'playwright-core';
import { type DevCluster, startDev } from '../e2e/dev-process.js';
import { ManagerApi } from '../e2e/manager-api.js';
import { temporaryDirectory } from '../e2e/memdb-process.js';
import type { Teardown } from '../e2e/teardown.js';

/** Its path on Debian. */
export const CHROMIUM = '/usr/bin/chromium';
const SLOW_MS = 60_000;

export interface Programs {
  readonly db: Client;
  readonly redis: Redis;
}

/** Three nodes with their manager, and a browser for its dashboard. */
export class DashboardStage {
  readonly dev: DevCluster;
  readonly api: ManagerApi;
  readonly #t: Teardown;
  #browser: Browser | undefined;

  static async start(t: Teardown, environment: Readonly<Record<string, string>> = {}): Promise<DashboardStage> {
    return new DashboardStage(t, await startDev(t, temporaryDirectory(t), { environment }));
  }

  private constructor(t: Teardown, dev: DevCluster) {
    this.#t = t;
    this.dev = dev;
    this.api = ManagerApi.of(dev.cluster());
    t.teardown(() => this.#browser?.close());
  }

  async createApplication(name: string, memory: string): Promise<Programs> {
    const { status, body } = await this.api.call('POST', '/applications', { name, memory, databases: 4 });
    if (status !== 200) throw new Error(body.detail);
    return this.connect(name);
  }

  /** Connects with the application's newest secret. */
  async connect(name: string): Promise<Programs> {
    const { body } = await this.api.call('GET', `/applications/${name}`);
    const db = await connect(body.clientUrl, { timeoutMs: SLOW_MS, connectTimeoutMs: SLOW_MS });
    // It goes on connecting after a test has ended its secret. A command that fails still rejects.
    const redis = new Redis(body.redisUrl).on('error', () => {});
    this.#t.teardown(() => db.close().then(() => redis.disconnect()));
    return { db, redis };
  }

  /** A page on which the administrator has logged in. */
  async open(fragment: string, options: BrowserContextOptions = {}): Promise<Page> {
    this.#browser ??= await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
    const page = await this.#browser.newPage({ viewport: { width: 1440, height: 900 }, ...options });
    page.setDefaultTimeout(SLOW_MS);
    await page.goto(`${this.api.url}/${fragment}`);
    await page.getByLabel('Admin key').fill(this.dev.cluster().adminUrl);
    await page.keyboard.press('Enter');
    await page.locator('.top-bar').waitFor();
    return page;
  }
}

/** The name of a folder or key in the tree, by its whole name. */
export function treeName(page: Page, name: string): Locator {
  return page.locator('.tree').getByTitle(name, { exact: true });
}
