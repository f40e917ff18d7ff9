import { commandsPage } from './commands.js';
import { errorsPage } from './errors.js';
import { metricsPage } from './metrics.js';
import { settingsPage } from './settings.js';

/** The pages that are generated from the code. They are made among the tests, since finding all metrics takes the simulator. */
export const GENERATED_PAGES: Readonly<Record<string, () => string | Promise<string>>> = {
  'docs/reference/commands.md': commandsPage,
  'docs/reference/configuration.md': settingsPage,
  'docs/reference/errors.md': errorsPage,
  'docs/reference/metrics.md': metricsPage,
};
