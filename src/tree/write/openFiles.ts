/**
 * Protects the files that a program has open for writing, such as logs. If such a file were replaced
 * or removed, the program would write on into a file without a name. So a moved file is renamed, and
 * every other change waits until the program closes the file.
 */
import { orNull } from '../../core/errors.js';
import { OPEN_FOR_WRITING } from '../../core/fileStat.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { supportsFields } from '../text/renderFields.js';
import { blockingPath } from './onDisk.js';
import type { PlanState, WriteStep } from './plan.js';
import { unwrittenPath } from '../paths/holds.js';

/** Asks about all files of a plan at once, because each question starts a program. */
export function spareOpenFiles(planning: PlanState): void {
  const { replica, dir, steps, hiding, staying, faults } = planning;
  const replaced = [...steps.values()].flatMap(({ from, writes }) => (writes && from) || []);
  // Like `rm`, `wn rm` deletes an open file on its own device.
  const removed = [...hiding.values()].filter(
    ({ node }) => replica.view.record(node).deletes.at(-1)?.log !== replica.author.log,
  );
  const files = [...replaced, ...removed].filter(({ type }) => type === 'file');
  const open = dir.openForWriting(files.map(({ path }) => path));
  for (const known of files.filter(({ path }) => open.has(path))) {
    const { node, path } = known;
    const step = steps.get(node);
    if (step !== undefined && isOnlyMoved(planning, step, known)) {
      const entry = { ...known, path: step.entry.path };
      steps.set(node, { ...step, entry, merged: false, isOpen: true });
      continue;
    }
    steps.delete(node);
    hiding.delete(node);
    staying.set(node, path);
    faults.set(path, unwrittenPath('in_use', path, OPEN_FOR_WRITING));
  }
}

/** Whether a step changes only the file's path, and the new path is free. */
function isOnlyMoved({ dir }: PlanState, { entry, shown }: WriteStep, known: TreeEntry): boolean {
  return (
    shown.type === 'file' &&
    shown.hash === known.hash &&
    shown.executable === known.stamp?.executable &&
    supportsFields(entry.path) === supportsFields(known.path) &&
    orNull(() => blockingPath(dir, entry.path, 'file') === null) === true
  );
}
