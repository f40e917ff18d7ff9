import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Children } from './children.js';

/** Servers are numbered in the order of their start. */
export interface Fault {
  /** The connections that lose packets, by who has dialled whom. */
  readonly dials?: readonly (readonly [from: number, to: number])[];
  readonly lostPercent?: number;
  readonly hungDisk?: number;
  /** Nobody reaches these ports, and the servers that their peers dial there reach nobody. */
  readonly cutOffPorts?: readonly number[];
}

const SLOW_SYNC = `
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
int fdatasync(int file) {
  while (getenv("HANGS_WHILE") && access(getenv("HANGS_WHILE"), F_OK) == 0) usleep(10000);
  if (getenv("SYNC_MS")) usleep(1000 * atoi(getenv("SYNC_MS")));
  return syscall(SYS_fdatasync, file);
}`;

/** A library for `LD_PRELOAD`. With it a sync hangs while the file `HANGS_WHILE` exists, and takes `SYNC_MS` longer. */
export function buildSyncLibrary(children: Children): string {
  const library = join(children.makeDirectory('sync'), 'slow-sync.so');
  execFileSync('cc', ['-shared', '-fPIC', '-xc', '-o', library, '-'], { input: SLOW_SYNC });
  return library;
}

/** Breaks the links and disks of the servers that are started from now on. Use it only in a network namespace of its own. */
export class Saboteur {
  readonly #directory: string;
  readonly #ports: number[] = [];

  constructor(children: Children) {
    this.#directory = children.makeDirectory('faults');
    const library = buildSyncLibrary(children);
    // Connections are tracked only while a rule asks for it, and must be from their first packet on.
    this.cause({});
    children.marksOf = (port) => ({
      gid: port,
      env: { LD_PRELOAD: library, HANGS_WHILE: this.#flagOf(this.#ports.push(port) - 1) },
    });
  }

  #flagOf(server: number): string {
    return join(this.#directory, `${server}`);
  }

  /** Replaces the last fault. */
  cause({ dials = [], lostPercent = 100, hungDisk, cutOffPorts = [] }: Fault): void {
    const ports = this.#ports;
    for (const server of ports.keys()) rmSync(this.#flagOf(server), { force: true });
    if (hungDisk !== undefined) writeFileSync(this.#flagOf(hungDisk), '');
    // A connection keeps the group of its dialler as its mark, which the packets of both directions then carry.
    const marks = ports.map((port) => `ct direction original meta skgid ${port} ct mark set ${port};`);
    const drops = dials.map(
      ([from, to]) =>
        `ct mark ${ports[from]} meta l4proto tcp ct original proto-dst ${ports[to]} numgen random mod 100 <= ${lostPercent - 1} drop;`,
    );
    for (const port of cutOffPorts)
      drops.push(`ct mark ${port} drop;`, `meta l4proto tcp ct original proto-dst ${port} drop;`);
    const chain = (hook: string, rules: string[]): string =>
      `chain on_${hook} { type filter hook ${hook} priority 0; ${rules.join(' ')} }`;
    const input = `table ip faults\ndelete table ip faults\ntable ip faults {\n${chain('output', ['ct state new counter;', ...marks])}\n${chain('input', drops)}\n}\n`;
    execFileSync('nft', ['-f', '-'], { input });
  }
}
