/**
 * Lets code and settings wait for a later automatic commit while a program has them open for writing.
 * Otherwise a server would load the half of `deny.conf` that `slow-query >deny.conf` has written so far.
 * Logs and notes don't wait, because a program may keep them open for weeks.
 */
import { orNull } from '../../core/errors.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { OPEN_FOR_WRITING } from '../../core/fileStat.js';
import type { Storage, WorkDir } from '../../core/ports.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { isNote } from '../../crdt/merge/cautious/fileKinds.js';
import { isProgramContent, PROGRAM_HEAD_BYTES } from '../text/programContent.js';
import type { Schema } from '../fields/schema.js';
import { matchesPathFilter, skippedPath, type SkippedPath } from '../paths/names.js';
import type { TreeState } from '../snapshot/state.js';
import type { ScannedItem, ScanResult } from './scan.js';

const RECORD_PATH = 'tree/open-files.json';
/** A shorter wait is how scripts work, and no reason for a mail. */
export const SILENT_WAIT_MS = 5 * 60_000;
/** Such as `access_log`, `syslog.1` and `nohup.out`, whatever their lines look like. */
const LOG_NAME = /log(?:[.-]\d[\d.-]*)?$|\.(?:out|err)$/i;

/** A changed file that automatic commits have left out since that time of the wall clock. */
export type OpenFileWait = readonly [path: string, sinceMs: number];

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
export function withoutOpenPrograms(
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
  const waiting = asked.filter((item) => open.has(item.path) && isProgramOnDisk(places, item));
  if (waiting.length === 0) return { found, waits: [] };
  const [items, since] = [new Set(waiting), new Map(earlier)];
  return {
    found: {
      ...found,
      added: found.added.filter((item) => !items.has(item)),
      modified: found.modified.filter((item) => !items.has(item)),
      refused: [...found.refused, ...waiting.map(({ path }) => stillOpen(path))],
    },
    waits: waiting.map(({ path }) => [path, Math.min(since.get(path) ?? nowMs, nowMs)]),
  };
}

/** Only its lines show whether `example.org` or `pins.txt` is a note. */
function isPlainNote(path: string): boolean {
  return isNote(path) && !/\.(?:org|wiki|txt)$/i.test(path);
}

function isProgramOnDisk({ dir, state, schema }: Places, { path, stat }: ScannedItem): boolean {
  const head = orNull(() => dir.read(path, PROGRAM_HEAD_BYTES));
  // Of a file of unknown kind, only the size shows whether it grows or is written again.
  const isAppended = stat.size >= (state.entries.get(path)?.stamp?.size ?? 0);
  return (
    head !== null &&
    isProgramContent(path, head, { schema, isExecutable: stat.executable, isAppended })
  );
}

export function hasLasted([, sinceMs]: OpenFileWait, nowMs: number): boolean {
  return nowMs - sinceMs >= SILENT_WAIT_MS;
}

export function stillOpen(path: string): SkippedPath {
  return skippedPath(path, {
    message: say`${OPEN_FOR_WRITING.message}, so it may be half written`,
    repair: say`close it, or commit it as it is: ${wn('commit', [workspacePath(path)])}`,
  });
}
