/**
 * Chooses the saves (`saveRecord.ts`) that a strong commit takes besides the uncommitted changes.
 * `savedEdits.ts` turns them into writes.
 */
import { pushTo } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { hlcFromMs } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { corrected, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { lastSeqAtTime, type CommitRef } from '../../repo/history/api.js';
import { autosaveOf } from '../../repo/historyTables.js';
import type { Autosave } from '../../repo/indexQueries.js';
import type { Replica } from '../../repo/replica.js';
import { newestOwnSeq } from '../../tree/commit/claimedFiles.js';
import { autosaveReader } from '../../tree/history/autosaveRuns.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { joinPath, matchesPathFilter } from '../../tree/paths/names.js';
import {
  readSaveRecord,
  type OpenSince,
  type SaveKind,
  type SaveRecord,
} from '../../tree/commit/saveRecord.js';

/** A strong commit without a path takes only saves that are this recent. */
export const RECENT_SAVE_MS = 5 * 60_000;
const UNNAMED_FILES_MAX = 10;
/** Without a path, older saves aren't even mentioned. */
const MENTIONED_SAVE_MS = 24 * 3_600_000;
const PATHS_IN_HINT_MAX = 3;

export interface Save extends CommitRef {
  readonly timeMs: number;
  readonly kind: SaveKind;
}

/** A worknode with its open saves, oldest first. */
export interface SavedFile {
  readonly node: NodeId;
  /** The path that the user gave it. It shows with a suffix if another file has that name, too. */
  readonly path: string;
  readonly saves: readonly Save[];
}

export interface ChosenSaves {
  /** Without a path, `meantSaves.ts` chooses among these. */
  readonly taken: readonly SavedFile[];
  /** Files with recent saves of typed syncs that don't count, unless they have lost a race. */
  readonly synced: readonly SavedFile[];
  /** Files with saves that are too old to be taken without being named. */
  readonly older: readonly SavedFile[];
  /** All files of which no save is taken, newest first. */
  readonly passedOver: readonly OpenSince[];
}

/**
 * `under` is undefined if the user named no path. A sync that the user typed may well have been meant
 * as an ordinary commit, so its changes count only if nothing else was changed after it. At named
 * paths, the syncs of the last minutes count as one.
 */
export function chooseSaves(
  replica: Replica,
  record: SaveRecord,
  under: readonly string[] | undefined,
  hasUncommitted: boolean,
): ChosenSaves {
  const nowMs = replica.ports.clock.wallMs();
  const isNamed = under !== undefined;
  const files = savedFiles(replica, record, under, isNamed ? 0 : nowMs - MENTIONED_SAVE_MS);
  const newest = files.reduce((seq, { saves }) => Math.max(seq, saves.at(-1)?.seq ?? -1), -1);
  const lastTyped = record.listed.find(([, last]) => last === newest && !hasUncommitted);
  const isRecent = ({ timeMs }: Save): boolean => timeMs > nowMs - RECENT_SAVE_MS;
  const counts = (save: Save): boolean =>
    save.kind === 'automatic' ||
    save.seq >= (lastTyped?.[0] ?? Infinity) ||
    (isNamed && !hasUncommitted && isRecent(save));
  const isTaken = (save: Save): boolean => counts(save) && (isNamed || isRecent(save));
  const taken = withSaves(files, isTaken);
  const others = files.filter(({ saves }) => !saves.some(isTaken));
  const passedOver = new Map(others.map(({ node, saves }) => [node, saves[0]?.seq ?? 0]));
  for (const [node, seq] of record.passedOver?.files ?? []) passedOver.set(node, seq);
  for (const { node } of taken) passedOver.delete(node);
  const synced = hasUncommitted ? [] : withSaves(others, isRecent);
  return { taken, synced, older: withSaves(others, counts), passedOver: [...passedOver] };
}

/** Whether a path has an open save. If an autosave has deleted the file, nothing else knows the path. */
export function hasOpenSave(replica: Replica, path: string): boolean {
  return savedFilesBelow(replica, path).length > 0;
}

/** The files at or below a path that have open saves. */
export function savedFilesBelow(replica: Replica, path: string): readonly SavedFile[] {
  const record = readSaveRecord(replica);
  return record === null ? [] : savedFiles(replica, record, [path], 0);
}

function withSaves(files: readonly SavedFile[], test: (save: Save) => boolean): SavedFile[] {
  return files
    .map((file) => ({ ...file, saves: file.saves.filter(test) }))
    .filter(({ saves }) => saves.length > 0);
}

/** The file that was saved last comes first. */
function savedFiles(
  replica: Replica,
  record: SaveRecord,
  under: readonly string[] | undefined,
  sinceMs: number,
): readonly SavedFile[] {
  const savesByNode = new Map<NodeId, Save[]>();
  const { upTo = -1, files = [] } = record.passedOver ?? {};
  const stillOpen = new Map(under === undefined ? [] : files);
  for (const [save, nodes] of savesNewestFirst(replica, record, sinceMs)) {
    for (const node of nodes) {
      if (save.seq >= (stillOpen.get(node) ?? upTo + 1)) pushTo(savesByNode, node, save);
    }
  }
  return [...savesByNode].flatMap(([node, all]) => {
    const { placed } = replica.view.record(node);
    if (placed === null) return [];
    const path = joinPath(lastKnownPath(replica.view, placed.parent), placed.name);
    const spellings = [path, lastKnownPath(replica.view, node)];
    const isBelow = (tops: readonly string[] | undefined): boolean =>
      spellings.some((each) => matchesPathFilter(each, tops));
    if (!isBelow(under)) return [];
    const closed = Math.max(-1, ...record.closed.map(([top, seq]) => (isBelow([top]) ? seq : -1)));
    const saves = all.filter(({ seq }) => seq > closed).reverse();
    return saves.length === 0 ? [] : [{ node, path, saves }];
  });
}

function* savesNewestFirst(
  replica: Replica,
  { log, since, listed }: SaveRecord,
  sinceMs: number,
): Iterable<readonly [Save, readonly NodeId[]]> {
  if (log === null) return;
  const { history, fold } = replica;
  const readAutosave = autosaveReader(replica, log);
  const readListed = (seq: number): Autosave | null => {
    if (history.record({ log, seq })?.state !== 'live') return null;
    const commit = history.commit({ log, seq });
    return autosaveOf(commit, fold.groups.of(commit));
  };
  const first = Math.max(since, lastSeqAtTime(history, log, hlcFromMs(sinceMs)) + 1);
  for (let seq = newestOwnSeq(replica); seq >= first; seq--) {
    const kind = listed.find(([from, to]) => from <= seq && seq <= to)?.[2];
    const save = kind === undefined ? readAutosave(seq) : readListed(seq);
    if (save !== null)
      yield [{ log, seq, timeMs: save.timeMs, kind: kind ?? 'automatic' }, save.nodes];
  }
}

/** Throws `usage` if a commit without a path finds too many files in one save to list them. */
export function refuseManyUnnamed(files: readonly SavedFile[]): void {
  if (files.length <= UNNAMED_FILES_MAX) return;
  throw unnamedError(`${files.length} files were committed for you in the last minutes`, files);
}

/** The error of a commit without a path that finds only older saves. */
export function onlyOlderSavesError(files: readonly SavedFile[]): WnError {
  const what = files.length === 1 ? files[0]?.path : `each of ${files.length} changed files`;
  return unnamedError(`${what} was committed for you more than 5 minutes ago`, files);
}

function unnamedError(what: string, files: readonly SavedFile[]): WnError {
  const paths = files.slice(0, PATHS_IN_HINT_MAX).map(({ path }) => path);
  return nameTheFilesError(what, 'the newest', paths);
}

/** Its hint names a strong commit of `paths`, which `chosen` describes. */
export function nameTheFilesError(what: string, chosen: string, paths: readonly string[]): WnError {
  const line = corrected('commit', { args: paths.map(workspacePath), flags: { strong: true } });
  return new WnError('usage', `${what}; name the files that the group is to decide`, {
    safe: 'nothing was changed',
    hint: say`to leave all as ordinary commits: ${wn('commit')}; to have ${chosen} decided: ${line}`,
  });
}
