/**
 * Runs etcd's scripted Raft cases and compares their output. Lines of etcd's log are ignored,
 * because this Raft writes no log.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { confChangeRunner } from './confchange.js';
import { parseDirectives, type Directive } from './datadriven.js';
import { Unsupported } from './group.js';
import { interactionRunner } from './interaction.js';
import { runQuorum } from './quorum.js';

/** Cases for features that this Raft doesn't have, with the reason. */
export const DECLARED_OUT: Readonly<Record<string, string>> = {
  'async_storage_writes.txt': 'the driver handles one Ready at a time',
  'async_storage_writes_append_aba_race.txt': 'the driver handles one Ready at a time',
  'confchange_disable_validation.txt': 'a leader always checks a change',
  'confchange_v1_remove_leader.txt': 'a removed leader always steps down',
  'forget_leader.txt': 'a follower gives up its leader only by a time-out',
  'forget_leader_read_only_lease_based.txt': 'reads never rely on leases, so on clocks',
};

/** Returns all `.txt` files in a folder and its subfolders, sorted; or the file itself. */
export function caseFiles(path: string): readonly string[] {
  if (path.endsWith('.txt')) return [path];
  return readdirSync(path, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.txt'))
    .map((name) => join(path, name))
    .sort();
}

/** Returns the reason why a case isn't run, or null. */
export function declaredOut(path: string): string | null {
  return DECLARED_OUT[basename(path)] ?? null;
}

/** Runs a case. Returns the first difference in the output, or null. */
export function runCase(path: string): string | null {
  const directives = parseDirectives(readFileSync(path, 'utf8'));
  const run = runnerFor(directives);
  for (const directive of directives) {
    const expected = comparable(directive.expected);
    const actual = comparable(outcome(run, directive));
    if (actual !== expected) {
      return `${path}:${directive.line}: ${directive.command}\n${difference(expected, actual)}`;
    }
  }
  return null;
}

/** Chooses the runner by the first command, whatever the folder's name. */
function runnerFor(directives: readonly Directive[]): (directive: Directive) => string {
  switch (directives[0]?.command) {
    case 'committed':
    case 'vote':
      return runQuorum;
    case 'simple':
    case 'enter-joint':
    case 'leave-joint':
      return confChangeRunner();
    default:
      return interactionRunner();
  }
}

function outcome(run: (directive: Directive) => string, directive: Directive): string {
  try {
    return run(directive);
  } catch (error) {
    if (error instanceof Unsupported) return `not supported: ${error.message}`;
    return `threw ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`;
  }
}

function comparable(text: string): string {
  const lines = text
    .split('\n')
    .filter((line) => line !== '' && !/^\s*(WARN|INFO|DEBUG) /.test(line));
  return lines.length === 0 ? 'ok\n' : lines.map((line) => `${line}\n`).join('');
}

const CONTEXT_LINES = 3;

function difference(expected: string, actual: string): string {
  const [a, b] = [expected.split('\n'), actual.split('\n')];
  const start = a.findIndex((line, at) => line !== b[at]);
  const from = start < 0 ? a.length : start;
  let tail = 0;
  const most = Math.min(a.length, b.length) - from;
  while (tail < most && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const mark = (sign: string, lines: readonly string[]): string[] =>
    lines.map((line) => `${sign} ${line}`);
  return [
    ...mark(' ', a.slice(Math.max(0, from - CONTEXT_LINES), from)),
    ...mark('-', a.slice(from, a.length - tail)),
    ...mark('+', b.slice(from, b.length - tail)),
    ...mark(' ', a.slice(a.length - tail).slice(0, CONTEXT_LINES)),
  ].join('\n');
}
