/** Prints a long text about the history while it is being computed. */
import { forbidRepeating } from '../app/workspace/repeatAction.js';
import type { Replica } from '../repo/replica.js';
import type { CommandContext } from './context.js';
import { styleFor, TextOutput } from './output.js';
import { showInPager } from './pager.js';
import { invocationOf } from '../app/workspace/invocation.js';

const SLICE_MS = 100;

/**
 * `render` yields wherever it can pause. With a `progressLabel`, a terminal shows the number of those
 * steps instead of a pager. Ends when the reader has left, and throws `interrupted` after Ctrl-C.
 */
export async function streamText(
  context: CommandContext,
  replica: Replica,
  progressLabel: string | null,
  render: (out: TextOutput) => Iterator<void>,
): Promise<void> {
  const { clock, stdout } = context;
  const { progress } = replica;
  const out = new TextOutput(styleFor(context), false, invocationOf(context));
  const steps = render(out);
  let count = 0;
  /** Returns true at the end. */
  const runSlice = (): boolean => {
    // Other processes may have written to the index during the pause.
    if (count > 0) replica.refresh();
    const endMs = clock.monotonicMs() + SLICE_MS;
    for (; clock.monotonicMs() < endMs; count++) if (steps.next().done === true) return true;
    return false;
  };
  async function* chunks(): AsyncGenerator<string | Uint8Array> {
    while (stdout.isClosed !== true) {
      const isDone = await progress.interruptible(runSlice);
      const chunk = out.take();
      if (chunk.length > 0) {
        forbidRepeating(context);
        yield chunk;
      }
      if (isDone) return;
      if (progressLabel !== null) await progress.step(progressLabel, count);
    }
  }
  if (progressLabel === null) return showInPager(context, chunks());
  for await (const chunk of chunks()) await stdout.write(chunk);
}
