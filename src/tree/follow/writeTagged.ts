/** Brings the folder of a copy that follows a tag to the tagged state: all files, or none. */
import { WnError, messageAndHint } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { INNER_REPOSITORY } from '../../core/innerRepository.js';
import { say } from '../../core/phrase.js';
import type { Storage } from '../../core/ports.js';
import { markFollowing } from '../../repo/config/api.js';
import {
  findEditsInTheWay,
  putAside,
  putsEditsAside,
  type AsideListener,
  type EditsInTheWay,
} from '../write/editsInTheWay.js';
import { materialise, NOTHING_MATERIALISED, type MaterialiseResult } from '../write/materialise.js';
import type { WritePlanInput } from '../write/plan.js';
import { statIfReadable } from '../write/onDisk.js';
import { writeTargetsOf } from '../write/targets.js';
import { unwrittenPaths } from '../write/upToDate.js';
import { saveUnwrittenRecord } from '../write/unwrittenRecord.js';
import { dropHint, replicaShowing, type FollowedTag } from './followedTag.js';
import { ReleasedFiles } from './releasedFiles.js';
import { lastWrite, noteWrite, type WriteResult } from './writtenMove.js';
import { unwrittenPath, type UnwrittenPath } from '../paths/holds.js';
import { MissingFolderError } from '../../repo/omittedFolders.js';

const PUT_ASIDE_HINT = say`to have wn put such changes aside: ${wn('config', ['receive.localEdits', 'aside'])}`;

/** Call it under the writer lock. */
export async function writeTagged(
  present: WritePlanInput,
  followed: FollowedTag,
  onAside: AsideListener,
): Promise<MaterialiseResult> {
  const { storage } = present.replica.ports;
  await markFollowing(storage, true);
  const { key } = followed;
  const opened = followed.open();
  if (opened instanceof WnError) {
    const why = messageAndHint(opened);
    await noteWrite(storage, key, opened.code === 'not_found' ? 'lacking' : 'unreadable');
    return stayBehind(present.replica, [unwrittenPath('tag_missing', '.', why)]);
  }
  const replica = replicaShowing(present.replica, opened.state);
  const missing = MissingFolderError.of(replica);
  if (missing !== null) {
    await noteWrite(storage, key, 'blocked');
    return stayBehind(replica, [unwrittenPath('missing_folder', '.', messageAndHint(missing))]);
  }
  const input = { ...present, replica, isExact: true };
  for (const node of replica.dirtyNodes()) replica.markOutdated(node);
  followed.noteCheck();
  const lacking = wantMissingContents(input);
  await replica.flush(null);
  if (lacking.length > 0) {
    await noteWrite(storage, key, 'lacking');
    return stayBehind(replica, lacking);
  }
  const found = findEditsInTheWay(input);
  if (found.repositories.size > 0) {
    const why = say`it ${INNER_REPOSITORY.message}, so all files stay behind the tag ${followed.name ?? ''}; move that folder out of the workspace`;
    await noteWrite(storage, key, 'blocked');
    return stayBehind(
      replica,
      Array.from(found.repositories, (path) => unwrittenPath('inner_repository', path, why)),
    );
  }
  const paths = editedPathsOf(found);
  if (paths.length > 0 && !putsEditsAside(replica)) {
    const unwritten = paths.map((path) =>
      unwrittenPath(
        'edited',
        path,
        say`it was changed here, so all files stay behind the tag ${followed.name ?? ''}; ${dropHint(replica, path)}; ${PUT_ASIDE_HINT}`,
      ),
    );
    await noteWrite(storage, key, 'blocked');
    return stayBehind(replica, unwritten);
  }
  await putAside(input, found, onAside);
  let result = await materialise(input);
  const isWhole = writeResultOf(result) === 'whole';
  const released = isWhole ? ReleasedFiles.ifDue(input, followed, lastWrite(storage, key)) : null;
  let differing = released?.differing() ?? [];
  const repairs = released?.repairable(differing) ?? null;
  if (released !== null && repairs !== null) {
    await putAside(input, repairs, onAside);
    const repaired = await materialise(input);
    const { written, removed, unsynced } = result;
    result = { ...repaired, written: written + repaired.written, removed, unsynced };
    differing = released.differing();
  }
  await noteWrite(storage, key, writeResultOf(result), differing.length > 0);
  return result;
}

export interface TaggedWrite {
  readonly files: readonly {
    readonly path: string;
    readonly change: 'added' | 'modified' | 'deleted';
  }[];
  /** The local changes that keep all files from being written. */
  readonly blockedBy: readonly string[];
}

/**
 * What `writeTagged` would do. `followed` may be that of a scratch copy, and `storage` is that of the
 * real one. Null while the tag can't be shown.
 */
export function previewTagged(
  present: Omit<WritePlanInput, 'replica'>,
  followed: FollowedTag,
  storage: Storage,
): TaggedWrite | null {
  const replica = followed.shown();
  if (replica === null) return null;
  const { dir, state } = present;
  const input = { ...present, replica, isExact: true };
  const released = ReleasedFiles.ifDue(input, followed, lastWrite(storage, followed.key));
  const repairs = released?.repairable(released.differing());
  const repaired = [...(repairs?.edited ?? []), ...(repairs?.missing ?? [])];
  const paths = new Set([
    ...unwrittenPaths(replica, state, dir),
    ...repaired.map(({ path }) => path),
  ]);
  const files = [...paths].sort().flatMap((path): TaggedWrite['files'] => {
    const entry = replica.view.entry(path);
    if ((entry ?? state.entries.get(path))?.type === 'folder') return [];
    const change = statIfReadable(dir, path) === null ? 'added' : 'modified';
    return [{ path, change: entry === null ? 'deleted' : change }];
  });
  return {
    files,
    blockedBy: putsEditsAside(replica) ? [] : editedPathsOf(findEditsInTheWay(input)),
  };
}

function editedPathsOf({ edited, foreign }: EditsInTheWay): readonly string[] {
  return [...Array.from(edited, ({ path }) => path), ...foreign].sort();
}

function writeResultOf({ unwritten, waiting, incomplete }: MaterialiseResult): WriteResult {
  if (unwritten.length + waiting.length > 0) return 'blocked';
  return incomplete.length > 0 ? 'lacking' : 'whole';
}

/** Writes no file, and remembers the reasons. */
export async function stayBehind(
  { ports }: WritePlanInput['replica'],
  unwritten: readonly UnwrittenPath[],
): Promise<MaterialiseResult> {
  await saveUnwrittenRecord(ports.storage, unwritten, []);
  return { ...NOTHING_MATERIALISED, unwritten };
}

/** A copy may have left old versions of large files at its remotes. The next exchange asks for them. */
function wantMissingContents({ replica, state }: WritePlanInput): readonly UnwrittenPath[] {
  const { view, wanted } = replica;
  return [...writeTargetsOf(replica, state, replica.dirtyNodes()).values()].flatMap((entry) => {
    const ref = entry && view.blobOf(entry.node);
    if (entry === null || ref === null || view.holdsBlob(ref)) return [];
    wanted.want(ref);
    return unwrittenPath(
      'missing_content',
      entry.path,
      'its tagged content isn’t here yet, so all files wait',
    );
  });
}
