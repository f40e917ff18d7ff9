import { readTextFileOrEmpty } from '../disk/file-calls.js';

type Read = (path: string) => string;

/** The words after `memdb` in the command line of a process, also behind `node` or an init such as `tini`. Undefined if it runs no `memdb`. */
export function memdbWordsOf(pid: number, read: Read = readTextFileOrEmpty): string[] | undefined {
  const words = read(`/proc/${pid}/cmdline`).split('\0').slice(0, -1);
  const isMemdb = (word = ''): boolean => /(^|\/)memdb(\.js)?$/.test(word);
  // In `gosu memdb memdb server`, the first is the user.
  const at = words.findIndex((word, index) => isMemdb(word) && !isMemdb(commandIn(words.slice(index + 1))));
  return at === -1 ? undefined : words.slice(at + 1);
}

export function commandIn(words: readonly string[] = []): string | undefined {
  return words.find((word) => !word.startsWith('-'));
}

/** The one of these processes that has started this one: the first of a container, or else this one's oldest ancestor among them. */
export function firstProcessAmong(pids: readonly number[], read: Read): number {
  // What `docker exec` starts has no parent in the container.
  if (pids.includes(1)) return 1;
  for (let pid = process.pid; ;) {
    const parent = Number(/^PPid:\s*(\d+)/m.exec(read(`/proc/${pid}/status`))?.[1]);
    if (!(parent > 0 && pids.includes(parent))) return pid;
    pid = parent;
  }
}
