/** In Git, `origin/main` is what a fetch has brought. Here only a sync moves it, so `wn` says so. */
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { notice, type Context } from './context.js';

const explained = new WeakMap<Context, Set<string>>();

/** Call this with each revision that the user has typed. A command names each remote only once. */
export async function explainRemoteRevision(
  context: Context,
  { remote }: { readonly remote?: string },
): Promise<void> {
  if (remote === undefined) return;
  const names = explained.getOrInsertComputed(context, () => new Set<string>());
  if (names.has(remote)) return;
  names.add(remote);
  await notice(
    context,
    say`this is ${remote} as of the last sync; to see what is new there: ${wn('pull', [remote], { 'dry-run': true, p: true })}`,
  );
}
