/** Counts and ages in words. */
import { durationText } from '../../core/text/durations.js';

/** `1 file`, `2 files`. */
export function countWithNoun(count: number, noun: string, plural = `${noun}s`): string {
  return `${count} ${count === 1 ? noun : plural}`;
}

/** `3d ago`, `12m ago`. A time in the future (the clock was put back) gives `just now`. */
export function timeAgoText(ms: number): string {
  return ms >= 1_000 ? `${durationText(ms, 'narrow')} ago` : 'just now';
}

const SUBJECT_CHARS_MAX = 50;

/** Such as `the pending commit "move to 7070"`. */
export function pendingCommitName(message: string | null): string {
  const subject = [...(message?.split('\n')[0] ?? '')];
  if (subject.length === 0) return 'the pending commit';
  const more = subject.length > SUBJECT_CHARS_MAX ? '…' : '';
  return `the pending commit "${subject.slice(0, SUBJECT_CHARS_MAX).join('')}${more}"`;
}
