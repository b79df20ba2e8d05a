/** The text file that the benchmarks of edits and merges change. */

export const PLAN = 'plan.md';
const LINES = 200;

/** A list of 8 KB. */
export function planText(): string {
  return Array.from({ length: LINES }, (_, at) => `- item ${at} is planned for week 0.\n`).join('');
}

/** The text with one line changed. Even and odd numbers change different lines. */
export function withEditNumber(text: string, number: number): string {
  const lines = text.split('\n');
  const at = ((number * 37) % Math.floor(lines.length / 2)) * 2 + (number % 2);
  return lines.with(at, `- item ${at} is planned for week ${number + 1}.`).join('\n');
}
