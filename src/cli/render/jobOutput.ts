/** Shows a job's output. It is text from users, so its control sequences appear as escapes. */
import type { TextOutput } from '../output.js';

const LAST_LINES_MAX = 20;
const LAST_CHARS_MAX = 4_000;

export function renderJobOutput(text: string, out: TextOutput): void {
  // Programs on Windows end their lines with CR LF, and `block` would show each CR as an escape.
  if (text !== '') out.block(text.replaceAll('\r\n', '\n'));
}

/** The end of an output, short enough for the log of a script or a mail from cron. */
export function lastLines(text: string): string {
  return text
    .slice(-LAST_CHARS_MAX)
    .split(/(?<=\n)/)
    .slice(-LAST_LINES_MAX)
    .join('');
}
