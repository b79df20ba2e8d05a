/** What a benchmark needs from the machine. It is checked first, so that no run fails after minutes. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** Says what is missing and how to get it. Null if nothing is. */
export type Need = () => string | null;

/** Doesn't start the program, because some peers call public hosts at each start. */
export function program(name: string, source: string): Need {
  return () => {
    const { status } = spawnSync('sh', ['-c', 'command -v "$0"', name]);
    return status === 0 ? null : `no ${name} here: install ${source}`;
  };
}

/** A package of `bench/package.json`. */
export function library(name: string): Need {
  const folder = join(import.meta.dirname, 'node_modules', name);
  return () => (existsSync(folder) ? null : `no ${name} here: run npm ci in bench/`);
}

export const ETCD_PROGRAMS = [program('etcd', 'etcd-server'), program('etcdctl', 'etcd-client')];

export function whatIsMissing(needs: readonly Need[]): string[] {
  return needs.flatMap((need) => need() ?? []);
}

/** Also checks what all benchmarks need. */
export function exitIfMissing(...needs: readonly Need[]): void {
  const common = [program('git', 'git'), program('/usr/bin/time', 'GNU time')];
  const missing = whatIsMissing([...common, ...needs]);
  if (missing.length === 0) return;
  console.error(`nothing is measured: ${missing.join('; ')}`);
  process.exit(1);
}
