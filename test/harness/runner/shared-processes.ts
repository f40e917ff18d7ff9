/**
 * The folders of `test/` whose tests share a process. With a process for each file, loading and compiling the
 * product would take as long as the tests. A folder that is not named here gets a process of its own.
 */
const GROUPS: readonly (readonly string[])[] = [
  ['cluster', 'node', 'server', 'watch', 'config', 'messages'],
  ['serial', 'keys', 'counters', 'replicas', 'requests', 'inspection', 'harness'],
  ['storage', 'model', 'ports', 'platform', 'protocol', 'ring', 'rdb'],
  ['client', 'manager', 'cli', 'backup', 'migrate', 'daemon', 'terminal', 'docs', 'scripts', 'bench'],
];

/** These measure their own process, wait for real timeouts, start other processes, or take long outside the simulator. */
const ALONE = /^test\/system\/|\.(alone|extended)\.test\.ts$|(?<!\.sim)\.long\.test\.ts$/;

/** Test files by process. The key is the name of a group, or the path of a file that runs alone. */
export function processesOf(files: readonly string[]): Map<string, string[]> {
  const processes = new Map<string, string[]>();
  for (const file of files) {
    const subject = file.split('/')[1];
    const name = ALONE.test(file) ? file : (GROUPS.find((group) => group.includes(subject))?.[0] ?? subject);
    processes.set(name, [...(processes.get(name) ?? []), file]);
  }
  return processes;
}
