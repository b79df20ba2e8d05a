/** Prints the result of `wn stats --advice`. */
import { countWithNoun } from '../../app/results/counted.js';
import type { StatsAdvice, FieldAdvice, RacedField, WhyNoAdvice } from '../../app/stats/advice.js';
import type { RacePattern } from '../../app/stats/patterns.js';
import { fromJson } from '../../tree/fields/field.js';
import { valueForMessage } from '../../tree/fields/yamlText.js';
import type { TextOutput } from '../output.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';

const SEEN: Readonly<Record<RacePattern, string>> = {
  steps: 'added small steps to the number',
  items: 'added or removed items of the list',
  dates: 'moved the date forward',
  taken: 'took an unset or first value to different values',
  transition: 'wrote values that merged into a forbidden transition',
  other: 'wrote different values',
};

const STRONG_EFFECT = say`The group accepts one write and refuses the others. Or use a claim: ${wn('claim')}`;
const EFFECTS: Readonly<Partial<Record<RacePattern, UserText>>> = {
  steps: 'All steps add up.',
  items: 'All additions and removals count, but the list keeps no order.',
  dates: 'The latest date counts, without a conflict.',
  taken: STRONG_EFFECT,
  transition: STRONG_EFFECT,
};

const WHY_NOT: Readonly<Record<WhyNoAdvice, string>> = {
  few: 'one such race can be an accident',
  mixed: 'no declaration fits most of these races',
  values: 'the type that fits these races would refuse other values of this field',
};

const VALUE_CHARS_MAX = 60;

export function renderAdvice(advice: StatsAdvice, out: TextOutput): void {
  for (const field of advice.fields) {
    renderRaces(field, out);
    renderRemedy(field, out);
    out.line();
  }
  for (const field of advice.unclear) {
    renderRaces(field, out);
    out.line`  No advice: ${WHY_NOT[field.why]}.`;
    out.line();
  }
  for (const { field, type, writes } of advice.uncontested) {
    out.line`${out.style.bold(field)} in type ${type}: ${writes} strong writes, and the group refused none`;
    out.line`  Keep strong: true only if two concurrent writes would do harm. It makes offline writes fail.`;
    out.line();
  }
  if (advice.schema !== null) {
    out.line`Nothing was changed. To follow the advice, save this as wn.yaml, then commit and sync:\n`;
    out.block(advice.schema);
  } else if (advice.unclear.length + advice.uncontested.length + advice.conversions.length > 0) {
    out.line`There is nothing to add to wn.yaml.`;
  } else {
    out.line`No advice: the history has no race for a field that wn.yaml leaves open.`;
  }
  if (advice.conversions.length > 0) renderConversions(advice, out);
}

function renderRaces(raced: RacedField, out: TextOutput): void {
  const { field, type, match, races, files, fitting, pattern, example } = raced;
  const where = match === null ? `type ${type}` : match.join(', ');
  const counts = `${countWithNoun(races, 'race')} in ${countWithNoun(files, 'file')}`;
  out.line`${out.style.bold(field)} in ${where}: ${counts}`;
  out.line`  ${fitting === races ? 'Devices' : `In ${fitting} of them, devices`} ${SEEN[pattern]}.`;
  const to = example.to.map(shortValue).join(' and to ');
  out.line`  Example: ${example.path}, from ${shortValue(example.from)} to ${to}`;
}

function shortValue(value: unknown): string {
  const chars = [...(value === null ? 'unset' : valueForMessage(fromJson(value)))];
  return chars.slice(0, VALUE_CHARS_MAX).join('') + (chars.length > VALUE_CHARS_MAX ? '…' : '');
}

function renderRemedy({ declare, pattern, writes }: FieldAdvice, out: TextOutput): void {
  const keys = Object.entries(declare).map(([key, value]) => `${key}: ${value}`);
  out.line`  Advice: ${out.style.green(keys.join(', '))}. ${EFFECTS[pattern]}`;
  if (writes === null) return;
  out.line`  Cost: about ${writes.offline} of ${countWithNoun(writes.total, 'write')} were made offline, and would have failed.`;
  out.line`  History records no connections. This counts writes whose commit was concurrent with another,`;
  out.line`  unless their device is the only voter.`;
}

function renderConversions({ conversions }: StatsAdvice, out: TextOutput): void {
  out.line`\nValues from before the declaration keep racing until they are converted. Commit wn.yaml,`;
  out.line`sync all devices and settle ${wn('conflicts')}. Then run this on one device only, at the top of the`;
  out.line`workspace, and sync again:\n`;
  for (const { path, field, command } of conversions) {
    out.line(command ?? `# In ${path}, delete ${field} and commit. Then put it back and commit.`);
  }
}
