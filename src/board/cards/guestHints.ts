/** Replaces hints that name commands, because a guest has only a browser. */
import { isMissingRight } from '../../repo/rights/api.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';

const ASK_FOR_RIGHT = 'nothing was changed; ask a member for a new address';

export function withGuestHint(error: unknown): unknown {
  if (!(error instanceof WnError)) return error;
  const { code, details } = error;
  const reword = (hint: UserText, message = error.message): WnError =>
    new WnError(code, message, { hint, details, cause: error });
  if (code === 'unknown_outcome')
    return reword('it may count or not; if it doesn’t show in a moment, try again');
  if (code === 'fenced') return reword('nothing was changed; claim it again once it is free');
  switch (details['reason']) {
    case 'claimed':
      return reword('nothing was changed; take another task, or wait until this one is free');
    case 'index':
    case 'value':
    case 'owned':
    case 'deleted':
      return reword('nothing was changed; look at the card, then try again');
    case 'right':
    case 'capability':
      return reword(
        say`${ASK_FOR_RIGHT} with that right: ${wn('board', { phone: true, act: 'write,strong' })}`,
        'this browser lacks the right to claim that task or to change its strong fields',
      );
    default:
      return isMissingRight(error) ? reword(ASK_FOR_RIGHT) : error;
  }
}
