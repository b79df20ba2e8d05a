/** Counts and ages in words. */

/** `1 file`, `2 files`. */
export function countWithNoun(count: number, noun: string, plural = `${noun}s`): string {
  return `${count} ${count === 1 ? noun : plural}`;
}

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
] as const;

/** `3d ago`, `12m ago`. A time in the future (the clock was put back) gives `just now`. */
export function timeAgoText(ms: number): string {
  for (const [unit, unitMs] of UNITS) {
    if (ms >= unitMs) return `${Math.floor(ms / unitMs)}${unit} ago`;
  }
  return 'just now';
}

const SUBJECT_CHARS_MAX = 50;

/** Such as `the pending commit "move to 7070"`. */
export function pendingCommitName(message: string | null): string {
  const subject = [...(message?.split('\n')[0] ?? '')];
  if (subject.length === 0) return 'the pending commit';
  const more = subject.length > SUBJECT_CHARS_MAX ? '…' : '';
  return `the pending commit "${subject.slice(0, SUBJECT_CHARS_MAX).join('')}${more}"`;
}
