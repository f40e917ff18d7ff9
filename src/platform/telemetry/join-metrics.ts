const PROCESS_UP_METRIC = 'memdb_process_up';

/**
 * Merges the Prometheus texts of several processes, keeping the samples of each metric together as the format requires.
 * Each sample gets the label `process`. `text` is undefined for a process that did not answer.
 */
export function joinMetrics(
  reports: readonly { readonly process: number; readonly text: string | undefined }[],
): string {
  const families = new Map([
    [
      PROCESS_UP_METRIC,
      [`# HELP ${PROCESS_UP_METRIC} Whether a process of this server answers.`, `# TYPE ${PROCESS_UP_METRIC} gauge`],
    ],
  ]);
  for (const { process, text } of reports) {
    families.get(PROCESS_UP_METRIC)?.push(`${PROCESS_UP_METRIC}{process="${process}"} ${text === undefined ? 0 : 1}`);
    let family: string[] = [];
    for (const line of (text ?? '').split('\n')) {
      const [, name] = /^# (?:HELP|TYPE) (\S+)/.exec(line) ?? [];
      if (name !== undefined) {
        family = families.get(name) ?? [];
        families.set(name, family);
        if (family.length < 2) family.push(line);
      } else if (line !== '') family.push(withLabel(line, `process="${process}"`));
    }
  }
  return [...families.values()].map((lines) => `${lines.join('\n')}\n`).join('\n');
}

function withLabel(sample: string, label: string): string {
  const at = sample.search(/[{ ]/);
  const [name, rest] = [sample.slice(0, at), sample.slice(at + 1)];
  return sample[at] === '{' ? `${name}{${label},${rest}` : `${name}{${label}} ${rest}`;
}
