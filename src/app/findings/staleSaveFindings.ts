/** Files that were saved without received changes, until the user has answered. */
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, named } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { listStaleSaves } from '../../tree/text/staleSaveNotes.js';
import { keepSaveHint, otherSaverOf, whatSaveLacks } from '../results/staleSave.js';
import { finding, type CopyFinding } from './finding.js';

export function staleSaveFindings(replica: Replica): readonly CopyFinding[] {
  return [...Map.groupBy(listStaleSaves(replica), ({ path }) => path)].map(([subject, saves]) => {
    const saved = say`${named(subject)} ${whatSaveLacks(otherSaverOf(replica, saves.at(-1)!.note))}`;
    const isRestored = saves.some(({ note }) => note.kind === 'restored');
    const message = isRestored ? say`${saved}, so the lines were restored` : saved;
    const repair = isRestored
      ? keepSaveHint(subject)
      : say`to see what it dropped: ${wn('conflicts', [workspacePath(subject)])}`;
    return finding('stale_save', { subject, message, repair });
  });
}
