/** Ends each action of a command, the library, an agent or the board in the same way. */
import { WnError } from '../../core/errors.js';
import type { Context } from '../workspace/context.js';
import { toWnError } from '../workspace/failure.js';

/**
 * Runs `action`, and then sends the commits that it made under a claim, so that the next holder gets
 * them. If only the sending fails, calls `onFailure`, which by default throws `partly`. Actions that
 * share `context.shared` must run one at a time.
 */
export async function withHandIn<Result>(
  { shared }: Context,
  action: () => Result | Promise<Result>,
  onFailure: (failure: WnError, result: Result) => Result = throwWithResult,
): Promise<Result> {
  let result: Result;
  let failure: WnError | null = null;
  try {
    result = await action();
  } finally {
    // An action that fails may have committed, too, as a sync does before it reaches a remote.
    const { handIn } = shared;
    shared.handIn = undefined;
    if (handIn !== undefined) failure = await handIn().then(() => null, toWnError);
    await shared.session?.afterAction?.();
  }
  return failure === null ? result : onFailure(failure, result);
}

function throwWithResult({ code, message, hint, cause }: WnError, result: unknown): never {
  throw new WnError(code, message, { hint, result, cause });
}
