import { clusterSettingNames } from '../../../src/config/cluster-settings.js';
import { settings } from '../../../src/config/schema.js';
import { page, table } from './markdown.js';

const INTRODUCTION = `Later sources override earlier ones:

1. defaults;
2. the file \`--config FILE\`, else \`/etc/memdb/memdb.toml\` when it exists ([a commented one](../../etc/memdb/memdb.toml));
3. the environment, as \`MEMDB_SECTION_KEY\` (\`MEMDB_NODE_LISTEN\`), lists separated by commas;
4. flags, such as \`--set section.key=value\`;
5. [settings of the whole cluster](#settings-of-the-whole-cluster).

\`memdb server --print-config\` shows each effective value and its source, and \`--check-config\` all mistakes, including
unknown keys. [SIGHUP](reconfiguration.md#running-a-node) reloads some settings.

Sizes are "16MiB", "2GB" or a number of bytes: KB, MB and GB are powers of 1000; KiB, MiB and GiB, or K, M and G alone,
of 1024. Times always have a unit: "100ms", "2s", "1m", "1d". An IPv6 host stands in brackets. A name has letters, digits,
".", "_" and "-", and begins with a letter or digit.`;

/** The rules that concern several settings of a section. */
const NOTES: Readonly<Record<string, string>> = {
  node: '`listen = "*:10000"` means every interface, like `0.0.0.0:10000`; set `advertise` then.',
  cluster: '`founders` must not exceed the number of `seeds`. [Upgrading](upgrading.md) explains `format`.',
  auth: '[Access keys and rights](rights.md) describes that file.',
  storage: `- A segment must hold the longest record: \`segment_size\` ≥ \`max_value\` + \`max_key\` + 128 KiB.
- [Eviction](memory.md#a-node) needs a \`max_memory\` or \`max_entries\` other than 0, and four segments in \`max_memory\`.
- A \`max_memory\` up to 2 TiB and a \`max_key\` up to 65,535 bytes are accepted with a warning, and lowered to the allowed
  maximum. Longer keys that are already stored can still be listed, read and deleted.`,
  limits: `To raise \`max_value\`, first raise \`segment_size\` on all nodes. A value that does not fit a node's segments blocks
replication to it from the sending node.`,
  tls: 'The node [reloads these files](tls.md); a new path needs a restart.',
  manager: `[The manager](manager.md) also reads \`cluster.name\`, \`cluster.seeds\`, \`auth.keys_file\`, \`limits.max_value\` and \`[log]\`. It
dials the nodes with TLS when \`tls.ca\` or \`tls.cert\` is set and \`tls.plain\` is \`"refused"\`.`,
};

/** The words of an error message that the page needs only once, above its tables. */
const EXPLAINED_ONCE =
  / with a port from 1 .*?brackets\)|, such as "100ms" or "2s"|a time with its unit from |a (whole number|size) from |one of |the path of /g;

function shortened(allowed: string): string {
  return allowed
    .replace(EXPLAINED_ONCE, '')
    .replace(/1 to (\d+) letters, .*? letter or digit/, 'a name of up to $1 characters');
}

function sectionOf(name: string): string[] {
  const rows = settings
    .filter(({ section }) => section === name)
    .map(({ key, kind, fallback, help }) => [
      `\`${key}\``,
      `\`${kind.format(fallback)}\``,
      shortened(kind.allowed),
      help,
    ]);
  return [`## [${name}]`, table(['key', 'default', 'allowed', 'meaning'], rows), NOTES[name] ?? ''];
}

export function settingsPage(): string {
  const ofCluster = clusterSettingNames().map(({ name, kind, help }) => [`\`${name}\``, shortened(kind.allowed), help]);
  return page('Settings', [
    INTRODUCTION,
    ...[...new Set(settings.map(({ section }) => section))].flatMap(sectionOf),
    '## Settings of the whole cluster',
    '`memdb setting NAME VALUE` applies to every node at once.',
    table(['name', 'allowed', 'meaning'], ofCluster),
  ]);
}
