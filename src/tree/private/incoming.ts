/** Tells whether writing the view may take a rule away from something that the rule keeps private. */
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ITEMS_PER_STEP } from '../../core/progress.js';
import type { Replica } from '../../repo/replica.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import { baseName } from '../paths/names.js';
import { IgnoreRules } from '../scan/ignore.js';
import { IGNORE_FILES, RulesSeen } from '../scan/ruleFiles.js';
import { unsyncedTest } from '../scan/unsynced.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { readPrivateRecord, wereSeenAsWritten } from './record.js';
import type { ReviewInput } from './review.js';
import { mayHaveOtherSpelling } from '../../core/text/nameKey.js';

/** True for a copy that has no file, and no record of one. */
export function isEmptyCopy({ state, dir }: Pick<ReviewInput, 'state' | 'dir'>): boolean {
  return state.entries.size === 0 && dir.list('')?.every(({ name }) => name === '.wn') === true;
}

/** A review lists all folders, so the arrival of an ordinary edit must not start one. */
export function mayChangeRules(
  { replica, dir, state }: ReviewInput & { readonly replica: Replica },
  nodes: readonly NodeId[],
  isUpToDate: (entry: TreeEntry) => boolean,
): boolean {
  if (state.leftovers.size > 0) return true;
  if (nodes.length === 0) return false;
  // The empty folder of a new clone has nothing to keep. For many worknodes, that is quicker to see.
  const isEmpty = (): boolean => isEmptyCopy({ dir, state });
  if (nodes.length > ITEMS_PER_STEP && isEmpty()) return false;
  const { rules } = readPrivateRecord(replica.ports.storage);
  if (wereSeenAsWritten(rules)) return true;
  // The user may have added an include or a link since the last review.
  const top = new RulesSeen(dir);
  orNull(() => top.enter('', IgnoreRules.root()));
  const known = (rules?.texts ?? []).map(([path]) => path);
  const others = new Set([...known, ...(rules?.linked ?? []), ...top.texts.keys(), ...top.linked]);
  const holdsRules = (path: string | null): boolean =>
    path !== null && (IGNORE_FILES.includes(baseName(path)) || others.has(path));
  const [isUnsynced, omitted] = [unsyncedTest(dir), new OmittedFolders(replica)];
  // A copy that has only received files has had no review, which names what an upgrade has stopped.
  const mayHaveStopped = (entry: TreeEntry): boolean =>
    rules === null && mayHaveOtherSpelling(entry.path) && isUnsynced(entry);
  const touchesRules = nodes.some((node) => {
    const [from, to] = [state.pathOf(node), replica.view.pathOf(node)];
    const entry = from === null ? undefined : state.entries.get(from);
    if (entry !== undefined && from === to && !omitted.hasNode(node))
      return (holdsRules(from) || mayHaveStopped(entry)) && !isUpToDate(entry);
    if (holdsRules(from) || holdsRules(to)) return true;
    if (entry === undefined) return false;
    return entry.type === 'folder' || (to !== null && isUnsynced(entry));
  });
  return touchesRules && !isEmpty();
}
