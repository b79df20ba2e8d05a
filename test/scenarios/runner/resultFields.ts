/** Scripts learn from a command's help which fields its result can have, so the help must name each. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { SimCommand } from '../../world/world.js';

const COMMANDS = join(import.meta.dirname, '../../../src/commands');

/** Adds the helps to which one refers, with words such as "as in wn commit". */
async function withReferences(help: string): Promise<string> {
  const parts = [help];
  for (const [, first, second] of help.matchAll(/ (?:in|of|for) wn ([a-z]+)(?: ([a-z]+))?/g)) {
    const file = [`${first}/${second}.ts`, `${first}.ts`]
      .map((name) => join(COMMANDS, name))
      .find(existsSync);
    parts.push((await import(pathToFileURL(file).href)).default.result);
  }
  return parts.join(' ');
}

/** The keys of a value that `help` lacks. Looks into a key's value only if the help lists its keys. */
function unnamedFields(value: unknown, help: string, words: ReadonlySet<string>): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => unnamedFields(item, help, words));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => {
    if (!words.has(key)) return key;
    const isListed = new RegExp(`\\b${key}\\??: \\[?\\{[a-z][^…}]*[{}]`).test(help);
    return isListed ? unnamedFields(inner, help, words).map((field) => `${key}.${field}`) : [];
  });
}

/** Leaves out commands at a terminal, whose results have more fields for the screen. */
export async function assertHelpNamesFields(commands: readonly SimCommand[]): Promise<void> {
  const unnamed = new Set<string>();
  for (const { answer, resultHelp, argv, isAtTerminal } of commands) {
    if (isAtTerminal || resultHelp === '') continue;
    const words = new Set((await withReferences(resultHelp)).split(/\W+/));
    for (const field of unnamedFields(answer?.result, resultHelp, words))
      unnamed.add(`wn ${argv.join(' ')}: ${field}`);
  }
  assert.deepEqual([...unnamed], [], 'the help lacks these fields of the result');
}
