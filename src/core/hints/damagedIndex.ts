/** The error for an index that must be rebuilt. */
import { WnError } from '../errors.js';
import { say } from '../phrase.js';
import { wn } from './commandLine.js';

export function damagedIndexError(cause?: unknown): WnError {
  return new WnError('damage', 'the index is damaged; it is only a cache, the history is whole', {
    hint: say`the next command rebuilds it; before you repeat a change, see ${wn('log')} whether it was made`,
    details: { reason: 'index' },
    cause,
  });
}
