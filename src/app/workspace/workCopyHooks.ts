/** Connects the hooks of a copy to the points at which its working copy commits and writes. */
import type { WorkCopyHooks } from '../../tree/commit/hookPoints.js';
import type { Replica } from '../../repo/replica.js';
import type { Context } from './context.js';
import type { Arrivals } from './arrivals.js';
import { noteVerdict, runCheck } from './checkHook.js';
import { changesOfView, withPreview } from './checkPreview.js';
import { globallyIgnored } from './globalGitIgnore.js';
import { hasHook, type CopyWithHooks } from './runHook.js';

/** `author` makes the commits. It is a guest's replica, or the copy's own. */
export function workCopyHooks(
  context: Context,
  copy: CopyWithHooks,
  author: Replica,
  arrivals: () => Arrivals,
): WorkCopyHooks {
  const check = (folder: string, paths: readonly string[]) =>
    runCheck(context, copy, { purpose: 'commit', folder, paths });
  return {
    get checks() {
      return hasHook(copy, 'check') && context.env['WN_SKIP_CHECK'] !== '1';
    },
    get notesArrivals() {
      return hasHook(copy, 'arrived') && !arrivals().isPublishing;
    },
    isGuest: author !== copy.replica,
    async checkFolder(paths) {
      const refusal = await check(copy.location.root, paths);
      await noteVerdict(copy, refusal);
      if (refusal !== null) throw refusal;
    },
    async checkView(state) {
      const changes = changesOfView(author, state);
      if (changes.byPath.size === 0) return;
      const refusal = await withPreview(copy.location, state, changes, (folder) =>
        check(folder, changes.files),
      );
      if (refusal !== null) throw refusal;
    },
    doubtedPaths: (dir, paths) =>
      globallyIgnored(context, { root: copy.location.root, dir }, paths),
    noteArrival: (paths) => arrivals().note(paths),
  };
}
