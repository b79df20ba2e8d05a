/** Lists the changes of one file or of the workspace. */
import { resolvedPathIn } from '../../tree/paths/fileMessages.js';
import { parseId, type NodeId } from '../../core/model/ids.js';
import { JOB_SPEC_FIELD } from '../../core/model/jobFiles.js';
import { JOBS_FOLDER } from '../../jobs/model/job.js';
import {
  AUTOSAVE_MESSAGE,
  commitKey,
  commitsInRange,
  commitsOfChange,
  type CommitRef,
} from '../../repo/history/api.js';
import { nodeOpsInCommits } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { autosaveRunOf } from '../../tree/history/autosaveRuns.js';
import { undoTargetPrefix } from '../../tree/history/undoMessage.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { commitSummary } from '../../app/results/commit.js';
import { opResult, opResults, type OpResult } from '../../app/results/operations.js';
import { strongCommitDetails } from '../../app/results/strongCommit.js';
import { timeline, type TimelineCommit } from '../../app/results/timeline.js';
import { authorOnBoard } from './cardClaims.js';
import { summariseFile } from './fileSummary.js';
import { describeFileOps, describeJobOps, describeWorkspaceOps } from './phrases.js';
import type { ChangedFile, HistoryEntry, HistoryPage } from './types.js';

const CHANGES_PER_PAGE = 50;
const FILES_SHOWN_MAX = 5;
/** A larger change, such as an import, is read only when somebody wants to undo it. */
const OPS_READ_MAX = 4_000;

/** Lists the changes of `file`, or of the workspace if that is null. A run of autosaves is one. */
export function loadHistory(replica: Replica, file: ViewEntry | null, after?: string): HistoryPage {
  const options = { path: file?.path, limit: CHANGES_PER_PAGE, after, foldsRuns: true };
  const { items, next } = timeline(replica, options);
  const entries = items.map((listed) => toHistoryEntry(replica, listed, file));
  return {
    entries: entries.filter(({ changed, event }) => changed.length > 0 || event !== null),
    next,
  };
}

function toHistoryEntry(
  replica: Replica,
  listed: TimelineCommit,
  file: ViewEntry | null,
): HistoryEntry {
  if ('at' in listed) {
    const { commit, time, msg, ops, ...author } = strongCommitDetails(replica, listed);
    const changed = changedFiles(replica, ops, file).map((one) => ({
      ...one,
      hasDifferences: false,
    }));
    const files = new Set(ops.filter(({ type }) => type !== 'folder').map(({ id }) => id)).size;
    const by = authorOnBoard(author);
    return { commit, by, time, message: msg, changed, files, event: null, undoable: false };
  }
  const commits = commitsOfEntry(replica, listed);
  const isLarge =
    commits.reduce((sum, ref) => sum + (replica.history.record(ref)?.ops ?? 0), 0) > OPS_READ_MAX;
  const { time, msg, valid, commit, ...author } = commitSummary(replica, listed);
  const read =
    file !== null ? commitsOnFile(replica, commits, file) : isLarge ? commits.slice(0, 1) : commits;
  const ops = read.flatMap((ref) => opsOf(replica, ref, file));
  const files = isLarge ? null : filesChangedBy(replica, commits);
  const isFirstOfLog = listed.seq === replica.history.log(listed.log)?.firstSeq;
  const event = valid
    ? describeWorkspaceOps(ops, isFirstOfLog)
    : 'made a change that doesn’t count';
  const changed = valid ? changedFiles(replica, ops, file) : [];
  const isOnlyThisFile = files?.size === 1 && file !== null && files.has(file.node);
  return {
    commit,
    by: authorOnBoard(author),
    time,
    message: messageInWords(replica, listed, msg),
    changed,
    files: files?.size ?? null,
    event: changed.length === 0 ? event : null,
    undoable: changed.length > 0 && (file === null || isOnlyThisFile),
  };
}

/** Asks the index, so that the other parts of a large change needn't be read. */
function commitsOnFile(
  { history, index }: Replica,
  commits: readonly CommitRef[],
  { united }: ViewEntry,
): readonly CommitRef[] {
  const ops = united.flatMap((node) => index.opRefs(node));
  const keys = new Set(
    ops.map(({ log, seq }) => commitKey({ log: history.logOfNumber(log), seq })),
  );
  return commits.filter((ref) => keys.has(commitKey(ref)));
}

function opsOf(replica: Replica, ref: CommitRef, file: ViewEntry | null): readonly OpResult[] {
  if (file === null) return opResults(replica, replica.history.commit(ref));
  return [...nodeOpsInCommits(replica, [ref])]
    .filter(({ node }) => file.united.includes(node))
    .map(({ node, op }) => opResult(replica, op, node, ref.log));
}

function changedFiles(
  replica: Replica,
  ops: readonly OpResult[],
  only: ViewEntry | null,
): readonly ChangedFile[] {
  const changed: ChangedFile[] = [];
  for (const [id, own] of Map.groupBy(ops, (op) =>
    typeof op['id'] === 'string' ? op['id'] : '',
  )) {
    if (id === '' || (only !== null && !only.united.includes(parseId(id)))) continue;
    const node = parseId(id);
    // A folder that comes or goes with its files is no news.
    const isFolder = replica.view.typeOf(node) === 'folder';
    const path = lastKnownPath(replica.view, node);
    const isJob = replica.view.fields(node).has(JOB_SPEC_FIELD);
    const phrases =
      only === null && matchesPathFilter(path, [JOBS_FOLDER]) && (isJob || !path.endsWith('.md'))
        ? describeJobOps(own, isJob)
        : describeFileOps(isFolder ? own.filter(({ op }) => op === 'place') : own);
    if (phrases.length === 0) continue;
    const entry = replica.view.entryOf(node);
    const isThere = entry?.type === 'file';
    changed.push({
      id,
      title: isThere ? summariseFile(replica, entry).title : path,
      isThere,
      phrases,
      hasDifferences:
        own.every(({ op }) => op !== 'create') &&
        own.some(
          ({ op, field, value }) =>
            op === 'text' || (field === 'wn:body' && typeof value === 'string'),
        ),
    });
    if (changed.length === FILES_SHOWN_MAX) break;
  }
  return changed;
}

/** Replaces the messages that wn writes itself. */
function messageInWords(replica: Replica, ref: CommitRef, message: string | null): string | null {
  if (undoTargetPrefix(replica, ref) !== null) return 'Undid an earlier change';
  if (resolvedPathIn(message ?? '') !== null) return 'Resolved a conflict';
  return message === AUTOSAVE_MESSAGE ? null : message;
}

/** The commits of the change that `ref` belongs to, or of its run of autosaves. */
export function commitsOfEntry(replica: Replica, ref: CommitRef): readonly CommitRef[] {
  const run = autosaveRunOf(replica, ref);
  return run === null ? commitsOfChange(replica.history, ref) : commitsInRange(run);
}

/** A moved folder counts as the files in it. An undo removes a new folder only if it is empty. */
export function filesChangedBy(
  replica: Replica,
  commits: readonly CommitRef[],
): ReadonlySet<NodeId> {
  const { view } = replica;
  const files = new Set<NodeId>();
  for (const { node, op } of nodeOpsInCommits(replica, commits)) {
    if (view.typeOf(node) !== 'folder') files.add(node);
    const moved = op.op === 'place' && !files.has(node) ? view.pathOf(node) : null;
    for (const entry of moved === null ? [] : view.walk(moved))
      if (entry.type !== 'folder') files.add(entry.node);
  }
  return files;
}
