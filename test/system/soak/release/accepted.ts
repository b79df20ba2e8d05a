/**
 * The differences from the last release that break no promise. `accepted.txt` lists them in
 * paragraphs, in the form in which the check prints them:
 *
 *     # The reason. A corrected result also needs its line in the changelog.
 *     claims/wait.txt: ben$ wn sync [2]
 *       exit: 0 → 3
 *
 * An entry is compared letter by letter, so it covers one value at one step. `[2]` is the second
 * step with that line.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Difference } from './differences.js';

const STEP = /^([\w/-]+\.txt): ((?:[\w-]+\$ |@[a-z]).*)$/;
const VALUE = String.raw`(?:nothing|null|true|false|-?[\d.]+|["[{].*)`;
const WHAT = new RegExp(
  String.raw`^ {2}((?:command \d+, wn [\w -]*: )?(?:(?:exit|output|json[\w.-]*|ended commands|file [^*]+?): ${VALUE} → ${VALUE}|json[\w.-]* is gone|the step fails))$`,
);

export function readAccepted(): readonly Difference[] {
  return parseAccepted(readFileSync(join(import.meta.dirname, 'accepted.txt'), 'utf8'));
}

/** Throws for an entry without a reason, one step, or both values. */
export function parseAccepted(text: string): readonly Difference[] {
  return text.split(/\n{2,}/).flatMap((paragraph) => {
    const lines = paragraph.split('\n').filter((line) => line !== '');
    const entries = lines.filter((line) => !line.startsWith('# '));
    if (entries.length > 0 && entries[0] === lines[0])
      throw new Error(`no reason is given for: ${entries[0]}`);
    let place: RegExpExecArray | null = null;
    return entries.flatMap((line, at) => {
      const [step, what] = [STEP.exec(line), WHAT.exec(line)?.[1]];
      if (step !== null && entries[at + 1]?.startsWith('  ') === true) place = step;
      else if (place === null || what === undefined)
        throw new Error(`name one step of one scenario, and below it the exact values: ${line}`);
      return what === undefined ? [] : { scenario: place[1]!, step: place[2]!, what };
    });
  });
}

/** Returns a report, or null if all is well. `hasRun` says whether a scenario was compared. */
export function judgeDifferences(
  found: readonly Difference[],
  accepted: readonly Difference[],
  hasRun: (scenario: string) => boolean,
): string | null {
  const unused = without(accepted, found).filter(({ scenario }) => hasRun(scenario));
  const parts = [
    ['results differ from the release’s; repair them, or accept them', without(found, accepted)],
    ['accepted differences no longer occur; delete them', unused],
  ] as const;
  const texts = parts.flatMap(([title, all]) => (all.length > 0 ? `${title}:\n${show(all)}` : []));
  return texts.length === 0 ? null : texts.join('\n\n');
}

function without(all: readonly Difference[], known: readonly Difference[]): Difference[] {
  const keys = new Set(known.map((one) => show([one])));
  return all.filter((one) => !keys.has(show([one])));
}

function show(all: readonly Difference[]): string {
  const steps = Map.groupBy(all, ({ scenario, step }) => `${scenario}: ${step}`);
  return [...steps]
    .flatMap(([step, own]) => [step, ...new Set(own.map(({ what }) => `  ${what}`))])
    .join('\n');
}
