/** The list of jobs at a terminal: a row for each job, and below it what the job waits for. */
import { visibleWidth } from '../../core/text/width.js';
import type { JobStatus, JobTimes } from '../../jobs/client/control.js';
import { tableLines, type OutputCell, type TextOutput } from '../output.js';
import { cutToWidth } from './logLine.js';
import { durationText } from '../../core/text/durations.js';

const HEADINGS = ['job', 'state', 'submitted', 'took', 'queue', 'worker'];
/** With less room than this, the commands are left out. */
const COMMAND_COLUMNS_MIN = 10;

export function renderJobList(jobs: readonly (JobStatus & JobTimes)[], out: TextOutput): void {
  const { style } = out;
  const rows: OutputCell[][] = [
    HEADINGS.map((heading) => style.dim(heading)),
    ...jobs.map(({ job, state, submitted, tookMs, queue, worker }) => [
      style.bold(job),
      state,
      style.when(submitted),
      tookMs === null ? '' : tookMs < 1_000 ? '<1s' : durationText(tookMs, 'narrow', 2),
      queue,
      worker ?? '',
    ]),
  ];
  const width = tableLines(rows).reduce((most, line) => Math.max(most, visibleWidth(line)), 0);
  const room = style.isPlain ? style.columns - width - 2 : Infinity;
  if (room >= COMMAND_COLUMNS_MIN) {
    const commands = ['command', ...jobs.map(({ command }) => command.join(' '))];
    for (const [at, row] of rows.entries()) row.push(style.dim(cutToWidth(commands[at]!, room)));
  }
  const [headings, ...lines] = tableLines(rows);
  out.raw(`${headings}\n`);
  for (const [at, { attempt, waits }] of jobs.entries()) {
    out.raw(`${lines[at]}\n`);
    const notes = [...(attempt > 1 ? [`attempt ${attempt}`] : []), ...(waits ? [waits] : [])];
    if (notes.length > 0) out.prose`  ${notes.join('; ')}`;
  }
}
