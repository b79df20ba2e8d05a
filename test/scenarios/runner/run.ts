/** Runs scenarios (`script.ts`), in the simulated world or against the built program. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join, sep } from 'node:path';
import { assertDataFilesHaveRows } from '../../support/dataFiles.js';
import { parseScript, readScript, SCENARIOS } from './script.js';
import { NoShellError, Shell, type ScenarioHost } from './shell.js';

/** The paths of the scenarios in a folder, relative to `test/scenarios`. */
export function scenariosIn(folder: string, root = SCENARIOS): string[] {
  return fs
    .readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name).replaceAll(sep, '/'))
    .filter((path) => path.endsWith('.txt') && !path.startsWith('setups'))
    .sort();
}

/** True if a script needs virtual time, or names a host that the built program would really call. */
export function needsSimulation(path: string): boolean {
  return parseScript(readScript(path)).some(({ line }) => {
    if (line.startsWith('@use ')) return needsSimulation(`setups/${line.slice(5)}.txt`);
    return /^@(?!write|follow-hint|retry)| &$|:\/\/|\w@\w|mdns:|--lan| schedule\b/.test(line);
  });
}

/** Compares the output with the script. With `update`, writes it there instead. */
export async function runScenario(path: string, host: ScenarioHost, update = false): Promise<void> {
  // Windows has one code for a missing folder and for a file in a folder's place.
  const expected = readScript(path).replaceAll('(ENOTDIR)', sep === '/' ? '$&' : '(ENOENT)');
  const shell = new Shell(host);
  let actual = '';
  for (const step of parseScript(expected)) {
    const output = await shell.run(step).catch((cause: Error) => {
      if (cause instanceof NoShellError) throw cause;
      throw new Error(`${path}:\n${actual}${step.line}\n${cause.message}`, { cause });
    });
    actual += `${step.before}${step.line}\n${output}`;
  }
  if (update) fs.writeFileSync(join(SCENARIOS, path), actual);
  else if (host.knowsErrorCodes) assert.equal(actual, expected);
  else assert.equal(actual, expected.replace(/(?<=^\[exit \d+) \w+/gm, ''));
  assertDataFilesHaveRows(host.root);
}
