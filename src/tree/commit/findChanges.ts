/** Scans the working directory, pairs the moves, and takes out what a commit leaves on this device. */
import { orNull, unlessDamaged } from '../../core/errors.js';
import { decodeText } from '../../core/text/textForm.js';
import { withoutVersionCopies } from '../scan/recordedCopies.js';
import { textOfEntry } from '../text/editedBase.js';
import { readForDecoding } from '../text/fileBytes.js';
import { withoutCaseCollisions } from '../write/caseCollisions.js';
import { isAtOrBelow } from '../paths/names.js';
import { isStoppedByGuard, withoutLargeOrSecret } from '../scan/accidents.js';
import { withoutWaitingLinks } from '../scan/waitingLinks.js';
import { outlineReader } from '../scan/readContent.js';
import { withoutLeftOutDeletes } from '../scan/leftOut.js';
import { findMoves } from '../identity/findMoves.js';
import { withReturned, type FindingsWithReturned } from './findReturned.js';
import type { Findings } from '../scan/moves.js';
import { scanWithoutPrivate } from '../private/privateScan.js';
import { exposedByMoves } from '../private/movedFolders.js';
import type { KeptPath, PrivateRecord } from '../private/record.js';
import type { ScanResult } from '../scan/scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { ScanMemory } from '../scan/scanMemory.js';
import { unsyncedTest, withoutUnsynced } from '../scan/unsynced.js';
import { withoutOmitted } from '../scan/omitted.js';
import { withoutOpenFiles } from './openFiles.js';
import { namedPathTest, type ChangeSelection } from '../scan/selection.js';
import type { WritePlanInput } from '../write/plan.js';
import { isCreatedOrOwnedByStrongLog } from '../../repo/fold/api.js';
import { affectsOtherFiles } from '../write/batches.js';
import type { Schema } from '../fields/schema.js';
import type { RestoredFiles } from './revival.js';
import type { SaveKind } from './saveRecord.js';
import { ScanSecrets } from '../scan/scanSecrets.js';
import { HOLDS } from '../paths/holds.js';
import type { HoldsOfRun } from './holdRecord.js';

type Places = Pick<WritePlanInput, 'replica' | 'dir' | 'state' | 'commitsEachSave'>;

export interface FindOptions extends ChangeSelection {
  readonly restored?: RestoredFiles;
  /** Set for a commit, which reads the new files itself. */
  readonly schema?: Schema;
  readonly memory?: ScanMemory | undefined;
  readonly save?: SaveKind;
  readonly holds?: HoldsOfRun;
  /** See `MatchInput`. */
  readonly isGlance?: boolean;
}

export interface FoundChanges extends Findings {
  readonly unsynced: readonly string[];
  readonly privateRecord: PrivateRecord;
  /** Still has to check the new files that are left to the commit. */
  readonly secrets: ScanSecrets;
}

export function findChanges(
  places: Places,
  selection: FindOptions,
  exposed: readonly KeptPath[] = [],
): FoundChanges {
  const { replica, dir, state } = places;
  const { under, allowed, schema, memory, holds } = selection;
  const options = {
    nowMs: replica.ports.clock.wallMs(),
    ...(under && { under }),
    memory,
    ...(schema && { leavesNewUnread: true, outline: outlineReader(places) }),
    isDeleted: ({ node }: TreeEntry) => !replica.view.record(node).shown,
    progress: (files: number) => replica.progress.show('looking', files),
  };
  const { found: scanned, record } = scanWithoutPrivate(places, selection, options, exposed);
  const isUnsynced = unsyncedTest(dir);
  const isNamed = namedPathTest(selection, (path) => isUnsynced({ path, type: 'folder' }));
  const isMeant = (path: string): boolean => allowed?.has(path) === true || isNamed(path);
  const own = withoutVersionCopies(replica, withoutCaseCollisions(places, scanned));
  const all = withoutUnsynced(dir, state, withoutOmitted(replica, own), isMeant);
  const closed =
    selection.save === 'automatic' && schema && holds
      ? withoutOpenFiles({ ...places, schema }, all, holds)
      : all;
  const paired = movesIn(places, closed, selection);
  const { found } = paired;
  const toKeep = exposed.length > 0 ? [] : exposedByMoves(places, found, paired.moves, selection);
  if (toKeep.length > 0) return findChanges(places, selection, toKeep);
  let returned: FindingsWithReturned | undefined;
  const isReturned = (path: string): boolean =>
    (returned ??= withReturned(places, paired)).returned.has(path);
  const secrets = new ScanSecrets(places, paired, selection);
  const guards = { ...places, secrets, isReturned };
  const guarded = withoutLargeOrSecret(guards, paired, selection);
  let leftOut: ReadonlySet<string> | undefined;
  const taken = withoutWaitingLinks(places, guarded, (path) => {
    leftOut ??= new Set([
      ...guarded.found.refused.flatMap(({ path, reason }) =>
        HOLDS[reason].fails === 'each' ? path : [],
      ),
      ...record.kept.flatMap((each) => (each.pin === undefined ? each.path : [])),
    ]);
    return isAtOrBelow(path, leftOut) || isStoppedByGuard(guards, path, selection);
  });
  const findings = withoutLeftOutDeletes(
    places,
    taken,
    (rest) => movesIn(places, rest, selection).moves,
  );
  return { ...findings, secrets, unsynced: all.unsynced, privateRecord: record };
}

function movesIn(
  { replica, dir, state, commitsEachSave = false }: Places,
  found: ScanResult,
  { keepsPaths = false, restored, isGlance = false }: FindOptions,
): Findings {
  return findMoves(found, {
    tracked: state.entries,
    commitsEachSave,
    isGlance,
    isBoundToPath: ({ node, path }) => {
      if (keepsPaths || restored?.paths.has(path) === true || affectsOtherFiles(path)) return true;
      // A new worknode at that path would escape the group's decisions.
      const { strong } = replica.view.record(node);
      return strong !== null && isCreatedOrOwnedByStrongLog(strong);
    },
    stat: (path) => orNull(() => dir.stat(path)),
    before: (entry) => unlessDamaged(() => textOfEntry(replica, entry)),
    now: (item) => {
      const bytes = item.bytes ?? orNull(() => readForDecoding(dir, item.path));
      const decoded = bytes === null ? null : decodeText(bytes);
      return decoded?.ok === true ? decoded.text : null;
    },
  });
}
