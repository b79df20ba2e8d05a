/**
 * Lets a file wait for a later automatic commit while a program has it open for writing. Otherwise half of
 * an archive would replace the whole one, or a server would load half of `deny.conf`. Files that are
 * whole while they are open don't wait, because a program may keep them open for weeks.
 */
import { bufferOf } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { OPEN_FOR_WRITING } from '../../core/fileStat.js';
import type { Storage, WorkDir } from '../../core/ports.js';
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
import { matchesPathFilter } from '../paths/names.js';
import type { TreeState } from '../snapshot/state.js';
import type { ScannedItem, ScanResult } from './scan.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

const RECORD_PATH = 'tree/open-files.json';
/** A shorter wait of code or settings is how scripts work, and no reason for a mail. */
export const SILENT_WAIT_MS = 5 * 60_000;
/** Archives, exports and downloads take longer. */
export const LONG_SILENT_WAIT_MS = 60 * 60_000;
/** Office programs keep a document open between saves. Most of these formats are ZIP archives. */
const OFFICE_DOCUMENT = /\.(?:(?:do[ct]|xl[st]|pp[st]|pot)[xmb]?|f?o[dt][tspg]|rtf)$/i;
/** A ZIP archive begins with the first signature. Its last 22 bytes begin with the second. */
const ZIP = { start: 'PK\x03\x04', end: 'PK\x05\x06', endBytes: 22 };
/** Such as `access_log`, `syslog.1` and `nohup.out`, whatever their lines look like. */
const LOG_NAME = /log(?:[.-]\d[\d.-]*)?$|\.(?:out|err)$/i;

/** A changed file that automatic commits have left out since that time of the wall clock. */
export type OpenFileWait = readonly [path: string, sinceMs: number, silentMs?: number];

interface Places {
  readonly dir: WorkDir;
  readonly state: TreeState;
  readonly schema: Schema;
}

export function readOpenFileWaits(storage: Storage): readonly OpenFileWait[] {
  return readJsonList(storage, RECORD_PATH);
}

/** Replaces the waits at and below `under`, or all. */
export function storeOpenFileWaits(
  storage: Storage,
  waits: readonly OpenFileWait[],
  under?: readonly string[],
): Promise<void> {
  const others = readOpenFileWaits(storage).filter(([path]) => !matchesPathFilter(path, under));
  return writeJsonList(storage, RECORD_PATH, [...others, ...waits]);
}

/**
 * Moves such files to `refused`. Call it before the search for moves: after `mv a.conf a.old`, the
 * move must wait for the new `a.conf`, too.
 */
export function withoutOpenFiles(
  places: Places,
  found: ScanResult,
  earlier: readonly OpenFileWait[],
  nowMs: number,
): { readonly found: ScanResult; readonly waits: readonly OpenFileWait[] } {
  const { dir, schema } = places;
  // Asking the system starts a program, which the save of a note shouldn't wait for.
  const asked = [...found.added, ...found.modified].filter(
    ({ type, path }) =>
      type === 'file' &&
      (schema.mergesByLines(path) ||
        !(LOG_NAME.test(path) || schema.isLog(path) || isPlainNote(path))),
  );
  const open = dir.openForWriting(asked.map(({ path }) => path));
  const since = new Map(earlier.map(([path, sinceMs]) => [path, sinceMs]));
  const waits = asked.flatMap((item): OpenFileWait[] => {
    const { path } = item;
    const silentMs = open.has(path) ? silentWaitOf(places, item) : null;
    return silentMs === null ? [] : [[path, Math.min(since.get(path) ?? nowMs, nowMs), silentMs]];
  });
  if (waits.length === 0) return { found, waits };
  const waiting = new Set(waits.map(([path]) => path));
  return {
    found: {
      ...found,
      added: found.added.filter(({ path }) => !waiting.has(path)),
      modified: found.modified.filter(({ path }) => !waiting.has(path)),
      refused: [...found.refused, ...[...waiting].map(stillOpen)],
    },
    waits,
  };
}

/** Only its lines show whether `example.org` or `pins.txt` is a note. */
function isPlainNote(path: string): boolean {
  return isNote(path) && !/\.(?:org|wiki|txt)$/i.test(path);
}

/** Null if the open file needn't wait. */
function silentWaitOf(places: Places, item: ScannedItem): number | null {
  const { dir, schema } = places;
  const { path, stat } = item;
  const head = orNull(() => dir.read(path, PROGRAM_HEAD_BYTES));
  // The scan has checked that a database is between two transactions.
  if (head === null || hasSqliteHeader(head)) return null;
  const isText = head.length > 0 && isTextHead(path, head);
  // A file of unknown kind that grows is a log.
  const isAppended = isText && hasOnlyGrown(places, item);
  const facts = { schema, isExecutable: stat.executable, isAppended };
  if (isProgramContent(path, head.length > 0 ? head : null, facts)) return SILENT_WAIT_MS;
  const isWhole = OFFICE_DOCUMENT.test(path)
    ? isSavedDocument(dir, item, head)
    : isAppended || (isNote(path) && isNoteForPeople(path, bufferOf(head).toString('latin1')));
  return isWhole ? null : LONG_SILENT_WAIT_MS;
}

/** The size alone doesn't tell: an export that is written again may have passed its old size. */
function hasOnlyGrown({ dir, state }: Places, { path, stat }: ScannedItem): boolean {
  const entry = state.entries.get(path);
  if (entry === undefined) return true;
  const size = entry.stamp?.size ?? Infinity;
  return size <= stat.size && orNull(() => hashOfFile(dir, path, size)) === entry.hash;
}

function isSavedDocument(dir: WorkDir, { path, stat }: ScannedItem, head: Uint8Array): boolean {
  const begins = (bytes: Uint8Array | null, signature: string): boolean =>
    bytes !== null && bufferOf(bytes).toString('latin1', 0, signature.length) === signature;
  if (stat.size < ZIP.endBytes) return false;
  const tail = () => dir.read(path, ZIP.endBytes, stat.size - ZIP.endBytes);
  return !begins(head, ZIP.start) || begins(orNull(tail), ZIP.end);
}

export function hasLasted(
  [, sinceMs, silentMs = SILENT_WAIT_MS]: OpenFileWait,
  nowMs: number,
): boolean {
  return nowMs - sinceMs >= silentMs;
}

export function stillOpen(path: string): HeldPath {
  return heldPath('open', path, {
    message: say`${OPEN_FOR_WRITING.message}, so it may be half written`,
    repair: say`close it, or commit it as it is: ${wn('commit', [workspacePath(path)])}`,
  });
}
