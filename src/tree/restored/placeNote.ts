/**
 * Notices that `.wn` was copied or restored since the files were last compared with the history.
 * Nothing outside of `.wn` counts: files that are copied in beside it are the user's edits.
 *
 * The repository's own place mark isn't enough: it stays if a backup is restored over the folder, and
 * it changes in each new container, although no file has moved.
 */
import { utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import { rethrowIfBug } from '../../core/errors.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { readCopyIdentity } from '../../repo/config/api.js';
import type { ReplicaPorts } from '../../repo/replica.js';
import { statIfReadable, unlessPathFault } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';

const PLACE_NOTE = 'tree/place.json';
/** Nothing writes this file, and no copy keeps its ctime. */
export const WITNESS = '.wn/lock';
const WRITTEN_IN_PLACE = ['.wn/tree/journal', '.wn/index-writes'];
/** FAT keeps a file's mtime in steps of two seconds, and its ctime in steps of 10 ms. */
const [FAT_MTIME_STEP_MS, FAT_CTIME_STEP_MS] = [2_000, 10];
/** As the noted witness, it equals no real one. */
const RESTORED = 'restored';

interface PlaceNote {
  readonly witness: number | string;
  /** See `lastBackdatedMs`. A stored note may lack it. */
  readonly backdatedMs?: number;
}

export type RestoredFolder = Pick<WritePlanInput, 'replica' | 'dir' | 'state' | 'nowMs'>;

interface Places {
  readonly replica: { readonly ports: ReplicaPorts };
  readonly dir: WorkDir;
}

/**
 * Stores the sign of a restore that only the times in `.wn` show. Call it before the repository is
 * opened: a backup often needs a new index or tree state, and writing them erases those times.
 */
export async function keepRestoreSign(ports: ReplicaPorts, dir: WorkDir): Promise<void> {
  const places = { replica: { ports }, dir };
  const noted = readNote(places);
  if (noted === null || noted.witness === RESTORED || !isNewlyBackdated(places, noted)) return;
  await writeNote(places, { witness: RESTORED }).catch(rethrowIfBug);
}

/** Runs `compare` if there is a new sign of a restore, and at each call until it returns true. */
export async function onRestoreSign(
  places: Places,
  compare: () => Promise<boolean>,
): Promise<void> {
  if (!isPlaceNew(places)) return;
  const { storage, placeMark } = places.replica.ports;
  const isUsed =
    readNote(places) || ((await readCopyIdentity(storage))?.mark ?? placeMark) !== placeMark;
  if (isUsed && !(await compare())) return;
  await writeNote(places, { witness: witnessOf(places), backdatedMs: lastBackdatedMs(places) });
}

/** True if the next writer will compare the files, or at least look for the signs. */
export function isPlaceNew(places: Places): boolean {
  const noted = readNote(places);
  return noted?.witness !== witnessOf(places) || isNewlyBackdated(places, noted);
}

function isNewlyBackdated(places: Places, noted: PlaceNote): boolean {
  const comparedMs = noted.backdatedMs ?? places.replica.ports.storage.modifiedMs?.(PLACE_NOTE);
  return lastBackdatedMs(places) > (comparedMs ?? 0);
}

function readNote({ replica }: Places): PlaceNote | null {
  return (parseJson(replica.ports.storage.readSync(PLACE_NOTE)) ?? null) as PlaceNote | null;
}

function writeNote({ replica }: Places, note: PlaceNote): Promise<void> {
  return replica.ports.storage.replace(PLACE_NOTE, utf8(JSON.stringify(note)));
}

/** The repository may be outside of the folder. */
function witnessOf(places: Places): number | string {
  return statIfReadable(places.dir, WITNESS)?.ctimeMs ?? places.replica.ports.placeMark;
}

/**
 * When another program last set a time in `.wn` back; 0 if nothing shows that. `rsync -a` skips the
 * unchanged witness, but sets the time of each file and folder that it writes. wn's own writes leave
 * mtime and ctime equal, except in the files that it replaces by a rename, so those don't count.
 */
function lastBackdatedMs(places: Places): number {
  if (statIfReadable(places.dir, '.wn')?.kind !== 'folder') return 0;
  const folders = (unlessPathFault(() => places.dir.list('.wn')) ?? []).flatMap(({ name, kind }) =>
    kind === 'folder' ? `.wn/${name}` : [],
  );
  const stats = ['.wn', ...folders, ...WRITTEN_IN_PLACE].flatMap(
    (at) => statIfReadable(places.dir, at) ?? [],
  );
  return Math.max(...stats.map((stat) => (isBackdated(stat) ? stat.ctimeMs : 0)));
}

/** A disk with coarse times, such as FAT, rounds the mtime down, and its folders have none that counts. */
function isBackdated({ kind, mtimeMs, ctimeMs }: FileStat): boolean {
  if (ctimeMs % FAT_CTIME_STEP_MS !== 0) return mtimeMs < ctimeMs;
  return kind === 'file' && mtimeMs < ctimeMs - FAT_MTIME_STEP_MS;
}
