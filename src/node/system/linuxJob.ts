/** Finds the processes that a command has started within this process's own group. */
import { readdirSync } from 'node:fs';
import { tryOr } from '../../core/errors.js';
import type { GroupMember } from './operatingSystem.js';
import { readSystemFile } from './posix.js';

/** By a variable that they inherit, because an orphan no longer shows who has started it. */
export function groupMembersWith(variable: string): readonly GroupMember[] {
  const own = liveGroupOf('self');
  return tryOr([], () => readdirSync('/proc'))
    .filter((pid) => /^\d+$/.test(pid) && liveGroupOf(pid) === own)
    .filter((pid) => readSystemFile(`/proc/${pid}/environ`).split('\0').includes(variable))
    .map((pid) => ({ pid: Number(pid), ignoresSigint: ignoresSigint(pid) }));
}

/** Undefined for a zombie. */
function liveGroupOf(pid: string): string | undefined {
  return /^.*\) [^Z] \d+ (\d+)/s.exec(readSystemFile(`/proc/${pid}/stat`))?.[1];
}

/** SIGINT is signal 2, the mask's second bit. */
function ignoresSigint(pid: string): boolean {
  return /^SigIgn:\s*\w*[2367abef]$/m.test(readSystemFile(`/proc/${pid}/status`));
}
