/**
 * Notices that the folder was copied or restored since its files were last compared with the history.
 * The repository's own place mark isn't enough: it stays if a backup is restored over the folder, and
 * it changes in each new container, although no file has moved.
 */
import { utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import type { FileStat } from '../../core/ports.js';
import { readCopyIdentity } from '../../repo/config/api.js';
import { statOf, unlessPathFault } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';

const PLACE_NOTE = 'tree/place.json';
/** Nothing writes this file, and no copy keeps its ctime. */
export const WITNESS = '.wn/lock';

/**
 * `copied`: the repository's files are other ones. `overwritten`: a program has set the top folder's
 * time, as `rsync -a` and `tar` do, which skip the files that they find unchanged.
 */
export type RestoreSign = 'copied' | 'overwritten';

interface PlaceNote {
  readonly witness: number | string;
  /** The top folder's ctime, if its mtime was set. */
  readonly timeSetMs: number | null;
}

export type RestoredFolder = Pick<WritePlanInput, 'replica' | 'dir' | 'state' | 'nowMs'>;

type Places = Pick<RestoredFolder, 'replica' | 'dir'>;

/** Runs `compare` if there is a new sign of a restore. After a kill, the next call runs it again. */
export async function onRestoreSign(
  places: Places,
  compare: (sign: RestoreSign) => Promise<void>,
): Promise<void> {
  const { storage, placeMark } = places.replica.ports;
  const noted = readNote(places);
  const now = placeNow(places);
  if (noted?.witness === now.witness) {
    if (now.timeSetMs === null || now.timeSetMs === noted.timeSetMs) return;
    await compare('overwritten');
  } else if (noted || ((await readCopyIdentity(storage))?.mark ?? placeMark) !== placeMark) {
    await compare('copied');
  }
  await storage.replace(PLACE_NOTE, utf8(JSON.stringify(placeNow(places))));
}

/** True if the next writer will compare the files, or at least look for the signs. */
export function isPlaceNew(places: Places): boolean {
  return readNote(places)?.witness !== placeNow(places).witness;
}

function readNote({ replica }: Places): PlaceNote | null {
  return (parseJson(replica.ports.storage.readSync(PLACE_NOTE)) ?? null) as PlaceNote | null;
}

function placeNow({ replica, dir }: Places): PlaceNote {
  const stat = (path: string): FileStat | null => unlessPathFault(() => statOf(dir, path));
  const top = stat('');
  return {
    // The repository may be outside of the folder.
    witness: stat(WITNESS)?.ctimeMs ?? replica.ports.placeMark,
    timeSetMs: top !== null && top.mtimeMs < top.ctimeMs ? top.ctimeMs : null,
  };
}
