/**
 * Finds out from `/proc` how this process was started. Node.js resets ignored signals before any
 * script runs, so the process can't see `nohup` or `&` in its own state.
 */
import * as fs from 'node:fs';
import { tryOr } from '../../core/errors.js';
import { POSIX, readSystemFile } from './posix.js';

/** A process, and its child on the way to this one. */
interface Ancestor {
  readonly pid: number;
  readonly child: number;
  /** How many checks in a row have found it waiting for that child. */
  waits: number;
}

/** One check may fall between two commands of a script. */
const WAITS_MIN = 2;

export function isUnderNohup(): boolean {
  if (ignoresHangUp(process.ppid) || hasInputOfNohup()) return true;
  // Programs other than shells only pass the variable on.
  const inherited = readSystemFile(`/proc/${process.ppid}/environ`).split('\0');
  return POSIX.programs.isUnderNohup() && !inherited.includes(`_=${process.env['_']}`);
}

/** Compares the fields `pgrp` and `tpgid` of proc_pid_stat(5). gVisor always gives 0 for `tpgid`. */
export function isBackgroundJob(stat = readSystemFile('/proc/self/stat')): boolean {
  const [, group, foreground] = /^.*\) \S \d+ (\d+) \S+ \S+ (\d+)/s.exec(stat) ?? [];
  return foreground !== '0' && group !== foreground;
}

/**
 * The session's leader, with its start time and its terminal (fields 22 and 7). Linux takes the terminal
 * away when it hangs up, so the result also changes if the leader outlives that.
 */
export function terminalSessionOf(pid: number): string | null {
  const { session } = statOf(pid);
  const stat = readSystemFile(`/proc/${session}/stat`);
  const [state, , , , terminal, ...rest] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return terminal === undefined || state === 'Z' ? null : `${session} ${rest[14]} ${terminal}`;
}

/** At a terminal, GNU's nohup replaces the input by one that can't be read. */
function hasInputOfNohup(): boolean {
  const [, flags = '0'] = /^flags:\s*(\d+)/m.exec(readSystemFile('/proc/self/fdinfo/0')) ?? [];
  return (Number.parseInt(flags, 8) & fs.constants.O_WRONLY) !== 0;
}

/** A caller that waits for its child can't end by itself. One that used `&` can, and isn't meant. */
export function watchCallers(): () => boolean {
  const ancestors = POSIX.programs.isUnderNohup() || hasInputOfNohup() ? [] : ancestorsInSession();
  return () =>
    ancestors.some((one) => {
      const isWaiting = waitsFor(one);
      const { parent } = statOf(one.child);
      if (parent !== one.pid) return parent !== null && one.waits >= WAITS_MIN;
      if (isWaiting !== null) one.waits = isWaiting ? one.waits + 1 : 0;
      return false;
    });
}

/** Ends at `setsid`, and at the process that `nohup` has started. */
function ancestorsInSession(): readonly Ancestor[] {
  const ancestors: Ancestor[] = [];
  const { session } = statOf(process.pid);
  for (let [child, pid] = [process.pid, process.ppid]; ;) {
    const stat = statOf(pid);
    if (stat.parent === null || stat.session !== session) return ancestors;
    if (ignoresHangUp(child) && !ignoresHangUp(pid)) return ancestors;
    ancestors.push({ pid, child, waits: 0 });
    [child, pid] = [pid, stat.parent];
  }
}

/** Null while the process runs, as it does on a signal, and as it dies. */
function waitsFor({ pid, child }: Ancestor): boolean | null {
  const call = readSystemFile(`/proc/${pid}/wchan`);
  if (call === '0' || call === '' || call === 'do_exit') return null;
  const [output, ownOutput] = [fileOf(child, '1'), fileOf(pid, '1')];
  const isPiped = output.startsWith('pipe:') && output !== ownOutput;
  // As for `$(wn …)`.
  if (call.endsWith('pipe_read')) return isPiped && filesOf(pid).includes(output);
  if (call !== 'do_wait') return false;
  // A shell waits for the command that it started last. Its children are listed in that order.
  const children = readSystemFile(`/proc/${pid}/task/${pid}/children`).trim().split(' ');
  const at = children.indexOf(String(child));
  if (at < 0) return null;
  const isPipeline = (one: string, before: number): boolean => {
    const input = fileOf(Number(one), '0');
    return input.startsWith('pipe:') && input === fileOf(Number(children[at + before]), '1');
  };
  // `wait PID` may mean an older child. A script gives `/dev/null` to what it starts with `&`.
  const mayBeOtherChild = at > 0 && fileOf(child, '0') === '/dev/null';
  return !mayBeOtherChild && children.slice(at + 1).every(isPipeline);
}

function statOf(pid: number): { readonly parent: number | null; readonly session: number } {
  const [, parent, session] =
    /^.*\) \S (\d+) \S+ (\S+)/s.exec(readSystemFile(`/proc/${pid}/stat`)) ?? [];
  return { parent: parent === undefined ? null : Number(parent), session: Number(session) };
}

/** SIGHUP is signal 1, the mask's lowest bit. */
function ignoresHangUp(pid: number): boolean {
  return /^SigIgn:\s*\w*[13579bdf]$/m.test(readSystemFile(`/proc/${pid}/status`));
}

function fileOf(pid: number, fd: string): string {
  return tryOr('', () => fs.readlinkSync(`/proc/${pid}/fd/${fd}`));
}

function filesOf(pid: number): readonly string[] {
  return tryOr([], () => fs.readdirSync(`/proc/${pid}/fd`)).map((fd) => fileOf(pid, fd));
}
