/** Decisions that this copy had, and that a recovery of the group has made void. */
import type { LostEntriesFile } from '../../consensus/ledger/succession.js';
import { countWithNoun } from '../results/counted.js';
import { finding, type CopyFinding } from './finding.js';

export function voidFindings(lost: readonly LostEntriesFile[]): readonly CopyFinding[] {
  return lost.map(({ file, entries }) =>
    finding('void_decisions', {
      subject: file,
      message: `a recovery of the group has made ${countWithNoun(entries, 'decision')} of this copy void`,
      repair: `check what was done with their numbers and claims, then delete .wn/${file}`,
    }),
  );
}
