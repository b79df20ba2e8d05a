/** Files that were saved without received changes, until the user has answered. */
import { groupBy } from '../../core/collections.js';
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import type { Replica } from '../../repo/replica.js';
import { listStaleSaves } from '../../tree/text/staleSaveNotes.js';
import { undoStaleSaveHint } from '../results/staleSave.js';
import { finding, type CopyFinding } from './finding.js';

export function staleSaveFindings(replica: Replica): readonly CopyFinding[] {
  return [...groupBy(listStaleSaves(replica), ({ path }) => path)].map(([subject, saves]) => {
    const saved = `${subject} was saved without changes of another device`;
    const isRestored = saves.some(({ note }) => note.kind === 'restored');
    const message = isRestored ? `${saved}, so they were put back` : saved;
    const repair = isRestored
      ? undoStaleSaveHint(subject)
      : `to see what it dropped: wn conflicts ${pathAsShellArgument(subject)}`;
    return finding('stale_save', { subject, message, repair });
  });
}
