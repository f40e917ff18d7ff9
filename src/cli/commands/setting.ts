import type { ClusterTopology } from '@memdb/client';
import type { Command } from 'commander';
import { canonicalSettingValue, clusterSettingError, clusterSettingNames } from '../../config/cluster-settings.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { textTable } from '../../terminal/text-table.js';
import { withAdmin } from '../cluster/connection.js';
import type { CliContext } from '../context/cli-context.js';
import {
  addReconfigurationOptions,
  type ReconfigurationOptions,
  type ReconfigurationPlan,
  runReconfiguration,
} from '../reconfiguration/run-reconfiguration.js';

interface SettingOptions extends ReconfigurationOptions {
  readonly unset?: boolean;
}

/** `memdb setting [NAME [VALUE]]`: cluster-wide settings, which override the configuration of each node. */
export function registerSetting(program: Command, context: CliContext): void {
  const command = program
    .command('setting')
    .description('show or change a setting of the whole cluster, at once and without restarts (needs the admin key)')
    .argument('[name]')
    .argument('[value]')
    .option('--unset', 'remove the setting, so that each node uses its own configuration');
  addReconfigurationOptions(command).action(
    async (name: string | undefined, value: string | undefined, options: SettingOptions) => {
      if (name === undefined) return await printAllSettings(context, options);
      const wanted = options.unset === true ? undefined : value;
      const refusal = clusterSettingError(name, wanted);
      if (refusal !== undefined) throw new CliError('setting-refused', ExitCode.usage, refusal);
      if (value === undefined && options.unset !== true) await printSetting(name, context, options);
      else
        await runReconfiguration(context, options, () =>
          planSettingChange(name, wanted && canonicalSettingValue(name, wanted)),
        );
    },
  );
}

function planSettingChange(name: string, value: string | undefined): ReconfigurationPlan {
  const text =
    value === undefined
      ? `${name} is set no more: each node goes by its configuration, or the default`
      : `${name} is ${value}`;
  return {
    request: { kind: 'set', name, value },
    question: undefined,
    isDone: (topology) => settingOf(topology, name) === value,
    done: text,
    begun: text,
  };
}

async function printAllSettings(context: CliContext, options: ReconfigurationOptions): Promise<void> {
  await withAdmin(context, options, async (client) => {
    const topology = await client.admin.topology();
    const settings = clusterSettingNames(topology.settings).map(({ name, help }) => ({
      name,
      value: settingOf(topology, name),
      help,
    }));
    const rows = settings.map(({ name, value, help }) => [name, value ?? '-', help]);
    const document = settings.map(({ name, value }) => ({ name, value: value ?? null }));
    context.report.result(
      { epoch: topology.epoch, settings: document },
      textTable([['setting', 'value', ''], ...rows]),
    );
  });
}

async function printSetting(name: string, context: CliContext, options: ReconfigurationOptions): Promise<void> {
  await withAdmin(context, options, async (client) => {
    const value = settingOf(await client.admin.topology(), name);
    if (value === undefined) context.exitCode = ExitCode.notFound;
    context.report.result({ name, value: value ?? null }, value === undefined ? '' : `${value}\n`);
  });
}

function settingOf({ settings }: ClusterTopology, name: string): string | undefined {
  return settings.find((setting) => setting.name === name)?.value;
}
