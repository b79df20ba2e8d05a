/**
 * A large index is checked as it is read, so an action can meet damage at any step. The action then
 * runs again on a rebuilt index, unless it has done something that must not happen twice.
 */
import type { Context, ProcessState } from './context.js';

const unrepeatable = new WeakSet<ProcessState>();

/** Call this when the running action signs something, reads standard input or prints a result. */
export function forbidRepeating({ shared }: Pick<Context, 'shared'>): void {
  unrepeatable.add(shared);
}

/**
 * Runs `action` a second time if it has met a damaged index. It needn't throw for that: a
 * command returns its errors. `isWorthRepeating` names further results, for an action that can always
 * be repeated. Actions that share `context.shared` must run one at a time.
 */
export async function repeatAfterIndexDamage<Result>(
  { shared }: Context,
  action: () => Promise<Result>,
  isWorthRepeating?: (result: Result) => boolean,
): Promise<Result> {
  unrepeatable.delete(shared);
  const mustRepeat = (): boolean =>
    shared.session?.indexState === 'damaged' && !unrepeatable.has(shared);
  try {
    const result = await action();
    if (isWorthRepeating?.(result) !== true && !mustRepeat()) return result;
  } catch (error) {
    if (!mustRepeat()) throw error;
  }
  return action();
}
