/** The hook `hooks.check`, which can refuse a commit, or a state before it is published. */
import { join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { pathForShell } from '../../core/hints/commandLine.js';
import type { Context } from './context.js';
import { hasHook, hookLogPath, runHook, type CopyWithHooks, type HookCall } from './runHook.js';

const REFUSAL_PATH = 'hooks/refused';
export const COMMIT_UNCHECKED = 'WN_SKIP_CHECK=1';

export interface CheckRequest extends Pick<HookCall, 'build'> {
  readonly purpose: 'commit' | 'publish';
  /** Has the state to check. */
  readonly folder: string;
  readonly paths: readonly string[];
}

/** Returns the refusal. Null if the check passes, or none is set. Takes no lock. */
export async function runCheck(
  context: Context,
  copy: CopyWithHooks,
  { purpose, folder, paths, build }: CheckRequest,
): Promise<WnError | null> {
  if (!hasHook(copy, 'check')) return null;
  const call = { folder, paths, build, isPublishing: purpose === 'publish' };
  const variables = { WN_CHECK: purpose };
  const failure = await runHook(context, copy, 'check', { ...call, variables });
  if (failure === null) return null;
  const log = pathForShell(join(copy.location.data, hookLogPath('check')));
  const [what, hint] =
    purpose === 'commit'
      ? [
          'the commit',
          `nothing was committed; correct the change and try again, or put ${COMMIT_UNCHECKED} before the command`,
        ]
      : ['the new state', 'the published state stays as it is'];
  return new WnError('check_failed', `hooks.check refused ${what}: ${failure.why}`, {
    hint: failure.output === '' ? hint : `${hint}; the check’s output is in ${log}`,
    details: { output: failure.output },
  });
}

/** Remembers the verdict on the changes in the folder, for the list of findings. */
export async function noteVerdict(copy: CopyWithHooks, refusal: WnError | null): Promise<void> {
  const { storage } = copy.replica.ports;
  if (refusal !== null)
    await storage.replace(REFUSAL_PATH, utf8(refusal.message), false).catch(rethrowIfBug);
  else if (readRefusal(copy) !== null) await storage.remove(REFUSAL_PATH);
}

/** Why the check refused the last commit of changes in the folder. Null if it didn't. */
export function readRefusal(copy: CopyWithHooks): string | null {
  const bytes = hasHook(copy, 'check') ? copy.replica.ports.storage.readSync(REFUSAL_PATH) : null;
  return bytes && Buffer.from(bytes).toString('utf8');
}
