/** The one list of what is on disk, but wouldn't get into an ordinary commit. Ignored files aren't in it. */
import { nonEmpty } from '../../core/collections.js';
import { hasLasted, readOpenFileWaits, stillOpen } from '../../tree/scan/openFiles.js';
import type { WorkDirStatus } from '../../tree/scan/uncommitted.js';
import { explainLookalike } from '../../tree/scan/temporaryNames.js';
import type { Repository } from '../workspace/repository.js';
import { withoutTold } from '../workspace/untoldFile.js';
import type { HeldPath } from '../../tree/paths/holds.js';

export interface PathOutsideCommit extends HeldPath {
  /** The kind of its finding. */
  readonly kind: 'denied' | 'left_out' | 'kept_back' | 'needs_strong' | 'temporary_name';
}

/** Returns a field for a command's result, which is absent if the list is empty. */
export function outsideCommit(
  repository: Repository,
  status: WorkDirStatus,
  needStrong: readonly HeldPath[] = [],
  held: readonly HeldPath[] = [],
): { readonly leftOut?: readonly PathOutsideCommit[] } {
  const { denied, refused, keptBack = [], lookalikes } = status;
  const of = (kind: PathOutsideCommit['kind'], paths: readonly HeldPath[]) =>
    paths.map((each): PathOutsideCommit => ({ ...each, kind }));
  // Once a commit has named such a file, it is ignored like any other.
  const unnamed = withoutTold(repository.replica, 'temporaryNames', lookalikes);
  return nonEmpty({
    leftOut: [
      ...of('denied', denied),
      ...of('left_out', [...refused, ...held, ...openForLong(repository, status)]),
      ...of('kept_back', keptBack),
      ...of('needs_strong', needStrong),
      ...of('temporary_name', unnamed.map(explainLookalike)),
    ],
  });
}

/** The changed files that automatic commits have long been leaving out, and that are still open. */
function openForLong(
  { replica: { ports }, work }: Repository,
  { changes }: Pick<WorkDirStatus, 'changes'>,
): readonly HeldPath[] {
  if (changes.length === 0) return [];
  const waits = readOpenFileWaits(ports.storage);
  const long = new Set(
    waits.flatMap((wait) => (hasLasted(wait, ports.clock.wallMs()) ? wait[0] : [])),
  );
  const changed = changes.flatMap(({ path }) => (long.has(path) ? path : []));
  return [...work.dir.openForWriting(changed)].map(stillOpen);
}
