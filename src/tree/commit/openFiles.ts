/**
 * Lets a file wait for a later automatic commit while a program has it open for writing. Otherwise half of
 * an archive would replace the whole one, or a server would load half of `deny.conf`. Files that are
 * whole while they are open don't wait, because a program may keep them open for weeks.
 */
import { bufferOf } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import { OPEN_FOR_WRITING, isDatedBefore } from '../../core/fileStat.js';
import type { WorkDir } from '../../core/ports.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { hasSqliteHeader } from '../../core/sqliteFiles.js';
import { isNote } from '../../crdt/merge/cautious/fileKinds.js';
import { hashOfFile } from '../text/fileBytes.js';
import {
  isNoteForPeople,
  isProgramContent,
  isTextHead,
  PROGRAM_HEAD_BYTES,
} from '../text/programContent.js';
import type { Schema } from '../fields/schema.js';
import type { ScannedItem, ScanResult } from '../scan/scan.js';
import { heldPath, type HeldPath, type HoldReason } from '../paths/holds.js';
import type { HoldsOfRun, RecordedHold } from './holdRecord.js';
import type { TrackedFolder } from '../write/plan.js';
import { parseJson } from '../../core/encoding/json.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import {
  exceededDataLimit,
  isDataFile,
  isJsonFile,
  isValidData,
} from '../../crdt/merge/data/mergeData.js';
import { withoutHeld } from '../scan/leftOut.js';

/** A program may keep its state file open for good. After this time without a write, it is likely whole. */
const SETTLED_MS = 24 * 3_600_000;
/** A larger data file stays held, because nothing shows that it is whole. */
const PARSED_BYTES_MAX = 64 * 1024 * 1024;
/** Office programs keep a document open between saves. Most of these formats are ZIP archives. */
const OFFICE_DOCUMENT = /\.(?:(?:do[ct]|xl[st]|pp[st]|pot)[xmb]?|f?o[dt][tspg]|rtf)$/i;
/** A ZIP archive begins with the first signature. Its last 22 bytes begin with the second. */
const ZIP = { start: 'PK\x03\x04', end: 'PK\x05\x06', endBytes: 22 };
/** Such as `access_log`, `syslog.1` and `nohup.out`, whatever their lines look like. */
const LOG_NAME = /log(?:[.-]\d[\d.-]*)?$|\.(?:out|err)$/i;

type OpenReason = Extract<HoldReason, 'open' | 'being_written'>;

interface Places extends TrackedFolder {
  readonly schema: Schema;
}

export function isOpenFileHold(
  hold: RecordedHold,
): hold is RecordedHold & { readonly reason: OpenReason } {
  return hold.reason === 'open' || hold.reason === 'being_written';
}

/**
 * Moves such files to `refused`. Call it before the search for moves: after `mv a.conf a.old`, the
 * move must wait for the new `a.conf`, too.
 */
export function withoutOpenFiles(places: Places, found: ScanResult, holds: HoldsOfRun): ScanResult {
  const { dir, schema } = places;
  // Asking the system starts a program, which the save of a note shouldn't wait for.
  const asked = [...found.added, ...found.modified].filter(
    ({ type, path }) =>
      type === 'file' &&
      (schema.mergesByLines(path) ||
        !(LOG_NAME.test(path) || schema.isLog(path) || isPlainNote(path))),
  );
  const open = dir.openForWriting(asked.map(({ path }) => path));
  const held = asked.flatMap((item) => {
    const reason = open.has(item.path) ? reasonToWait(places, item) : null;
    return reason === null || hasSettled(places, item, holds) ? [] : stillOpen(reason, item.path);
  });
  return withoutHeld(found, held);
}

/** Whether nobody has written to the file for a day, and nothing shows that its writer got stuck. */
function hasSettled({ dir, state }: Places, item: ScannedItem, holds: HoldsOfRun): boolean {
  const { path, stat } = item;
  const dayAgoMs = holds.nowMs - SETTLED_MS;
  // The record helps if the file's time is wrong, as on a network drive with another clock.
  const foundMs = holds.isNewEdit(path) ? Infinity : holds.earlier.get(path)!.editedMs;
  if (foundMs > dayAgoMs && !isDatedBefore(stat, dayAgoMs)) return false;
  if (stat.size === 0 || 2 * stat.size < (state.entries.get(path)?.stamp?.size ?? 0)) return false;
  return orNull(() => parses(dir, item)) === true;
}

/** True for the formats that `wn` can't check. */
function parses(dir: WorkDir, item: ScannedItem): boolean {
  const { path, stat } = item;
  if (!isDataFile(path)) return !isCutArchive(dir, item);
  const bytes = stat.size > PARSED_BYTES_MAX ? null : dir.read(path);
  if (bytes === null) return false;
  const text = decodeSettingsFile(bytes);
  // `isValidData` passes a text that is too large to merge.
  const isLargeJson = isJsonFile(path) && exceededDataLimit(path, text) !== undefined;
  return isLargeJson ? parseJson(text) !== undefined : isValidData(path, text);
}

/** Only its lines show whether `example.org` or `pins.txt` is a note. */
function isPlainNote(path: string): boolean {
  return isNote(path) && !/\.(?:org|wiki|txt)$/i.test(path);
}

/** Null if the open file needn't wait. */
function reasonToWait(places: Places, item: ScannedItem): OpenReason | null {
  const { dir, schema } = places;
  const { path, stat } = item;
  const head = orNull(() => dir.read(path, PROGRAM_HEAD_BYTES));
  // The scan has checked that a database is between two transactions.
  if (head === null || hasSqliteHeader(head)) return null;
  const isText = head.length > 0 && isTextHead(path, head);
  // A file of unknown kind that grows is a log.
  const isAppended = isText && hasOnlyGrown(places, item);
  const facts = { schema, isExecutable: stat.executable, isAppended };
  if (isProgramContent(path, head.length > 0 ? head : null, facts)) return 'open';
  const isWhole = OFFICE_DOCUMENT.test(path)
    ? stat.size >= ZIP.endBytes && !isCutArchive(dir, item)
    : isAppended || (isNote(path) && isNoteForPeople(path, bufferOf(head).toString('latin1')));
  return isWhole ? null : 'being_written';
}

/** The size alone doesn't tell: an export that is written again may have passed its old size. */
function hasOnlyGrown({ dir, state }: Places, { path, stat }: ScannedItem): boolean {
  const entry = state.entries.get(path);
  if (entry === undefined) return true;
  const size = entry.stamp?.size ?? Infinity;
  return size <= stat.size && orNull(() => hashOfFile(dir, path, size)) === entry.hash;
}

function isCutArchive(dir: WorkDir, { path, stat }: ScannedItem): boolean {
  const has = (signature: string, at: number): boolean => {
    const bytes = at < 0 ? null : orNull(() => dir.read(path, signature.length, at));
    return bytes !== null && bufferOf(bytes).toString('latin1') === signature;
  };
  return has(ZIP.start, 0) && !has(ZIP.end, stat.size - ZIP.endBytes);
}

export function stillOpen(reason: OpenReason, path: string): HeldPath {
  return heldPath(reason, path, {
    message: say`${OPEN_FOR_WRITING.message}, so it may be half written`,
    repair: say`close it, or commit it as it is: ${wn('commit', [workspacePath(path)])}`,
  });
}
