/** Runs a scenario, and records what a script can rely on after each step: exit codes, JSON, output and files. */
import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { encodeJson, jsonDocumentOf } from '../../../../src/app/workspace/outcome.js';
import { parseScript, readScript } from '../../../scenarios/runner/script.js';
import { Shell } from '../../../scenarios/runner/shell.js';
import { SimulatedHost } from '../../../scenarios/runner/simulated.js';
import { discard, scratch } from '../../../support/device.js';
import type { SimCommand, SimWorld } from '../../../world/world.js';

/** Larger files count as binary. Scenarios make sparse files of many gigabytes. */
const TEXT_BYTES_MAX = 64 * 1024;

/** Replaces `/dev/urandom`, since the bytes of a file decide how many chunks it has. */
const NOISE = createHash('shake128', { outputLength: 2 * 1024 * 1024 }).digest();

export interface CommandRecord {
  readonly argv: readonly string[];
  /** Null after a kill. */
  readonly exit: number | null;
  /** The documents that the command printed, or would have printed with `--json`. */
  readonly json: readonly unknown[];
  /** The text that it wrote to a pipe. Empty with `--json`, and at a terminal. */
  readonly output: string;
}

export interface StepRecord {
  readonly line: string;
  /** Why the step failed, if it is one that must succeed. */
  readonly failure: string | null;
  /** The commands that ended during the step. */
  readonly commands: readonly CommandRecord[];
  readonly files: Readonly<Record<string, string>>;
}

/** `path` is relative to the folder `scenarios`. Disposes of the world at the end. */
export async function recordScenario(
  world: SimWorld,
  scenarios: string,
  path: string,
): Promise<StepRecord[]> {
  const shell = new Shell(new SimulatedHost(world), { scenarios, checksHints: false });
  const recorded = new Set<SimCommand>();
  const steps: StepRecord[] = [];
  const noise = join(scratch(), 'noise');
  try {
    fs.writeFileSync(noise, NOISE);
    for (const step of parseScript(readScript(path, scenarios))) {
      const line = step.line.replaceAll('/dev/urandom', noise);
      const failure = await shell.run({ ...step, line }).then(
        () => null,
        (error: Error) => error.message,
      );
      const ended = world.commands.filter((each) => !each.isRunning && !recorded.has(each));
      for (const command of ended) recorded.add(command);
      steps.push({
        line: step.line,
        failure,
        commands: ended.map(recordOf),
        files: filesOf(world),
      });
    }
    return JSON.parse(JSON.stringify(steps).replaceAll(world.root, '[ROOT]')) as StepRecord[];
  } finally {
    discard(dirname(noise));
    await world.dispose();
  }
}

function recordOf({ answer, argv, stdout, isAtTerminal }: SimCommand): CommandRecord {
  if (answer === null) return { argv, exit: null, json: [], output: '' };
  const { exit, result, failure } = answer;
  const ending = { exit: 0, result: result ?? undefined, ...(failure && { failure }) } as const;
  const lines = argv.includes('--json')
    ? stdout.split('\n').slice(0, -1)
    : [encodeJson(jsonDocumentOf(ending))];
  const output = isAtTerminal || argv.includes('--json') ? '' : stdout;
  return { argv, exit, json: lines.map((line): unknown => JSON.parse(line)), output };
}

/** The files of all machines, without repositories and keys. */
function filesOf(world: SimWorld): Record<string, string> {
  const homes = new Set(world.commands.map(({ machine }) => machine.home));
  const files: Record<string, string> = {};
  const visit = (folder: string): void => {
    for (const entry of fs.readdirSync(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      if (entry.name === '.wn' || homes.has(path)) continue;
      if (entry.isDirectory()) visit(path);
      else if (entry.isFile()) files[relative(world.root, path)] = contentOf(path);
    }
  };
  visit(world.root);
  return files;
}

/** Binary files in scenarios are random or encrypted, so only their existence counts. */
function contentOf(path: string): string {
  const bytes = fs.statSync(path).size > TEXT_BYTES_MAX ? null : fs.readFileSync(path);
  return bytes !== null && isUtf8(bytes) ? bytes.toString() : '[BINARY]';
}
