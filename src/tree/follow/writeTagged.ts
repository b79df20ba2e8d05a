/** Brings the folder of a copy that follows a tag to the tagged state: all files, or none. */
import { WnError, messageAndHint } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { INNER_REPOSITORY } from '../../core/innerRepository.js';
import { say } from '../../core/phrase.js';
import { markFollowing } from '../../repo/config/api.js';
import type { SkippedPath } from '../paths/names.js';
import {
  findEditsInTheWay,
  putAside,
  putsEditsAside,
  type AsideListener,
} from '../write/editsInTheWay.js';
import { materialise, NOTHING_MATERIALISED, type MaterialiseResult } from '../write/materialise.js';
import type { WritePlanInput } from '../write/plan.js';
import { writeTargetsOf } from '../write/targets.js';
import { saveUnwrittenRecord } from '../write/unwrittenRecord.js';
import { dropHint, replicaShowing, type FollowedTag } from './followedTag.js';
import { noteWrite } from './writtenMove.js';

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
    return stayBehind(present.replica, [{ path: '.', why }]);
  }
  const replica = replicaShowing(present.replica, opened.state);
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
      Array.from(found.repositories, (path) => ({ path, why })),
    );
  }
  const paths = [...Array.from(found.edited, ({ path }) => path), ...found.foreign].sort();
  if (paths.length > 0 && !putsEditsAside(replica)) {
    const unwritten = paths.map((path) => ({
      path,
      why: say`it was changed here, so all files stay behind the tag ${followed.name ?? ''}; ${dropHint(replica, path)}; ${PUT_ASIDE_HINT}`,
    }));
    await noteWrite(storage, key, 'blocked');
    return stayBehind(replica, unwritten);
  }
  await putAside(input, found, onAside);
  const result = await materialise(input);
  const isBlocked = result.unwritten.length + result.waiting.length > 0;
  const isLacking = result.incomplete.length > 0;
  await noteWrite(storage, key, isBlocked ? 'blocked' : isLacking ? 'lacking' : 'whole');
  return result;
}

/** Writes no file, and remembers the reasons. */
export async function stayBehind(
  { ports }: WritePlanInput['replica'],
  unwritten: readonly SkippedPath[],
): Promise<MaterialiseResult> {
  await saveUnwrittenRecord(ports.storage, unwritten, []);
  return { ...NOTHING_MATERIALISED, unwritten };
}

/** A copy may have left old versions of large files at its remotes. The next exchange asks for them. */
function wantMissingContents({ replica, state }: WritePlanInput): readonly SkippedPath[] {
  const { view, wanted } = replica;
  return [...writeTargetsOf(replica, state, replica.dirtyNodes()).values()].flatMap((entry) => {
    const ref = entry && view.blobOf(entry.node);
    if (entry === null || ref === null || view.holdsBlob(ref)) return [];
    wanted.want(ref);
    return [{ path: entry.path, why: 'its tagged content isn’t here yet, so all files wait' }];
  });
}
