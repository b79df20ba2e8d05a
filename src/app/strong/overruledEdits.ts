/** What a strong commit of files does about the ordinary commits that an earlier one has overruled. */
import { stampLog } from '../../core/model/hlc.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { lineReplacements } from '../../crdt/merge/common/merged.js';
import { shownFieldAt } from '../../crdt/registry.js';
import type { Replica } from '../../repo/replica.js';
import { keyOfField, type StrongDraft } from '../../tree/commit/strongDraft.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { overruledWrites } from '../../tree/fields/overruled.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { wholeTextPlaces, withRivalEdit } from '../../tree/race/wholeTextPlaces.js';
import { overruledCommits } from '../../tree/race/lostCommits.js';
import { readLostNotes } from '../../tree/commit/lostNotes.js';
import { deviceLabel } from '../results/authorship.js';

const QUOTED_LINES_MAX = 5;

/**
 * A loser who has taken the winner's side has no change to commit. But only a strong write closes the
 * conflict that other devices list, so this writes the winner's value again.
 */
export function closeReopenedConflicts(
  replica: Replica,
  draft: StrongDraft,
  under: readonly string[] | undefined,
): void {
  const reopened = [...readLostNotes(replica).values()].filter(({ isReopened }) => isReopened);
  if (reopened.length === 0) return;
  const written = new Set(draft.writes.flatMap((each) => ('path' in each ? keyOfField(each) : [])));
  for (const { node, log, last } of reopened) {
    const file = replica.view.pathOf(node);
    if (file === null || !matchesPathFilter(file, under) || draft.isDeleted(node)) continue;
    const { strong, fields } = replica.view.record(node);
    for (const field of strong?.fields.values() ?? []) {
      const { path, type, ignored, released } = field;
      if (!ignored || released !== null || written.has(keyOfField({ node, path }))) continue;
      if (!overruledWrites(replica, node, field).some(({ ref }) => ref.log === log)) continue;
      const value = shownFieldAt(fields, path)?.value;
      draft.put({ node, path, type, value }, new Map([[log, last]]));
    }
  }
}

/** Names the edits that have lost a race, and that the texts of this draft still lack. */
export function missingEditWarnings(work: WorkCopy, draft: StrongDraft): readonly string[] {
  const { replica } = work;
  return draft.writes.flatMap((write) => {
    if (write.action !== 'set' || write.path[0] !== ATTRIBUTE.body) return [];
    const { node, value } = write;
    if (typeof value !== 'string' || draft.isMade(node) || draft.seenBy(write)) return [];
    const overruled = new Set(overruledCommits(replica, node).map(({ log }) => log));
    return (wholeTextPlaces(replica, node)?.rivals ?? []).flatMap((rival) => {
      const log = stampLog(rival.at);
      if (!overruled.has(log)) return [];
      if (log === replica.author.log && readLostNotes(replica).get(node)?.isReopened) return [];
      const merged = withRivalEdit(replica, node, value, rival);
      const lines = lineReplacements(value, merged).flatMap(({ range, by }) =>
        (by || value.slice(...range))
          .trim()
          .split('\n')
          .map((line) => `${by ? '' : 'deleting '}"${line}"`),
      );
      if (lines.length === 0) return [];
      const author = deviceLabel(replica, replica.history.log(log)?.dev ?? '');
      const more = lines.length > QUOTED_LINES_MAX ? ', and more' : '';
      const quoted = lines.slice(0, QUOTED_LINES_MAX).join(', ') + more;
      const lacks = `${replica.view.pathOf(node)} lacks an edit by ${author}`;
      return `${lacks} that has lost a race: ${quoted}; its author can still commit it`;
    });
  });
}
