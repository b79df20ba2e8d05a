/**
 * Opens conflicts in a merge tool, one file after the other, and commits what the user saves. The
 * tool works on copies in a private folder, so the working folder never holds conflict markers, which
 * a service could read or a schedule commit.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { isText, say, type UserText } from '../../core/phrase.js';
import type { CommitOutcome } from '../../tree/commit/commitTypes.js';
import { conflictsOfFile, listConflicts, type Conflict } from '../../tree/conflicts/conflicts.js';
import { resolveConflicts } from '../../tree/conflicts/resolve.js';
import {
  countConflictMarkers,
  isContentConflict,
  wholeVersions,
  withConflictMarkers,
  writesOf,
  type ContentConflict,
  type WholeVersions,
} from '../../tree/conflicts/wholeVersions.js';
import { baseName, type SkippedPath } from '../../tree/paths/names.js';
import { fileBytesOf, hashOfFile } from '../../tree/text/fileBytes.js';
import { renderNode, type RenderedFile } from '../../tree/text/renderFile.js';
import type { Committer } from '../strong/commitLevel.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { GitTool, nameForTool, writeForTool, type GitToolFiles } from './gitTool.js';
import { FILE_MESSAGES } from '../../tree/paths/fileMessages.js';
import { keepChange } from '../../tree/commit/endRace.js';
import { requireUnchanged, sidesOfFile } from '../../tree/conflicts/decideDisputes.js';
import { toDecideAt } from '../../tree/commit/lostRace.js';
import { reopenEdits } from '../../tree/conflicts/reopenEdits.js';
import {
  listCommittedDisputes,
  listDisputes,
  type RaceDispute,
} from '../../tree/conflicts/disputes.js';

export interface ToolOutcome {
  /** The last commit. Null if no file was resolved. */
  readonly committed: CommitOutcome | null;
  readonly resolved: number;
  /** The files whose conflicts stay, each with the reason. */
  readonly unresolved: readonly SkippedPath[];
  /** The places of lost races that are decided now. Their files are still uncommitted. */
  readonly decided: readonly RaceDispute[];
}

interface Session {
  readonly context: Context;
  readonly repository: Repository;
  readonly committer: Committer;
  readonly tool: GitTool;
}

/** Why a file's conflicts stay. After an abort, the user doesn't want to see further files. */
interface Unresolved {
  readonly why: UserText;
  readonly isAborted?: boolean;
}

/** Throws `not_found` if no conflict at the path is one for a merge tool, and `usage`. */
export async function resolveWithTool(
  context: Context,
  repository: Repository,
  committer: Committer,
  { path, toolName }: { readonly path: string; readonly toolName: string | undefined },
): Promise<ToolOutcome> {
  const { replica, location } = repository;
  repository.work.followed.refuseOtherVersions();
  const places = await listCommittedDisputes(repository.own, [path]);
  const lost = places.flatMap(({ commits, isUndisputed }) => (isUndisputed ? [] : commits!));
  await reopenEdits(repository.own, [...new Set(lost)]);
  const all = listConflicts(replica, [path]);
  const inContent = all.filter((conflict) => isContentConflict(replica, conflict));
  const disputes = await listDisputes(repository.own, [path]);
  const inFiles = disputes.filter(({ kind }) => kind !== 'delete' && kind !== 'edit');
  if (inContent.length + inFiles.length === 0) {
    const what =
      all.length + disputes.length === 0 ? 'nothing to resolve' : 'no conflict within a file';
    throw new WnError('not_found', `${what} at ${path || '.'}`, {
      hint: say`see: ${wn('conflicts')}`,
    });
  }
  const tool = GitTool.find(context, location.root, { mode: 'merge', name: toolName });
  let [committed, resolved]: [CommitOutcome | null, number] = [null, 0];
  const unresolved: SkippedPath[] = [];
  const decided: RaceDispute[] = [];
  for (const [file, places] of Map.groupBy(inFiles, (dispute) => dispute.path)) {
    const left = await resolveRace({ context, repository, committer, tool }, places);
    if (left === null) decided.push(...places);
    else unresolved.push({ path: file, why: left.why });
    resolved = decided.length;
    if (left?.isAborted === true) return { committed, resolved, unresolved, decided };
  }
  for (const [file, { length }] of Map.groupBy(inContent, (conflict) => conflict.path)) {
    const outcome = await resolveFile({ context, repository, committer, tool }, file);
    if (outcome === null) continue;
    if (!('why' in outcome)) [committed, resolved] = [outcome, resolved + length];
    else unresolved.push({ path: file, why: outcome.why });
    if ('why' in outcome && outcome.isAborted === true) break;
  }
  return { committed, resolved, unresolved, decided };
}

function contentConflictsOf({ replica }: Repository, path: string): readonly ContentConflict[] {
  return conflictsOfFile(replica, path).filter((each) => isContentConflict(replica, each));
}

/** Null if somebody else has resolved the file while the user worked on an earlier one. */
async function resolveFile(
  session: Session,
  path: string,
): Promise<CommitOutcome | Unresolved | null> {
  const { repository } = session;
  const { replica, own: work } = repository;
  await work.updateFiles();
  const conflicts = contentConflictsOf(repository, path);
  const node = conflicts[0]?.node;
  if (node === undefined) return null;
  const shown = renderNode(replica, node, path);
  const versions = wholeVersions(replica, { node, path }, conflicts);
  if (isText(versions)) return { why: versions };
  if (!replica.author.may(['write'], [node])) return { why: 'this device may not change it' };
  if (shown?.type !== 'file' || hashOnDisk(repository, path) !== shown.hash)
    return {
      why: say`it has uncommitted changes; first run: ${wn('commit', [workspacePath(path)])}`,
    };
  const wasSeen = seenTest(repository, conflicts);
  const left = await mergeInTool(session, path, versions, shown, (merged) =>
    writeMerged(repository, path, shown, wasSeen, merged),
  );
  return left ?? commitMerged(session, path, wasSeen);
}

/** For the disputes of one file. The result stays an uncommitted edit of the winner's version. */
async function resolveRace(
  session: Session,
  disputes: readonly RaceDispute[],
): Promise<Unresolved | null> {
  const { own: work } = session.repository;
  const first = disputes[0]!;
  const { path } = first;
  const texts = sidesOfFile(disputes);
  const mine = texts ? fileBytesOf(texts.mine) : first.kind === 'body' ? first.mine : null;
  const theirs = texts ? fileBytesOf(texts.theirs) : first.kind === 'body' ? first.theirs : null;
  if (mine === null || theirs === null)
    return { why: say`a merge tool can’t show it; ${toDecideAt(path)}` };
  const versions = {
    base: texts && (() => [texts.base]),
    mine: () => mine.pieces(),
    theirs: () => theirs.pieces(),
  };
  return mergeInTool(session, path, versions, mine, (merged) =>
    work.transact(async (state) => {
      requireUnchanged(work, first);
      work.dir.write(path, merged);
      await keepChange(work, state, first);
      return true;
    }),
  );
}

/** Null once `write` has taken the result. It returns false if the file has changed meanwhile. */
async function mergeInTool(
  { context, tool }: Session,
  path: string,
  versions: WholeVersions,
  shown: Pick<RenderedFile, 'pieces'>,
  write: (merged: Uint8Array) => Promise<boolean>,
): Promise<Unresolved | null> {
  const folder = fs.mkdtempSync(join(tmpdir(), 'wn-merge-'));
  const files = filesIn(folder, path);
  let isKept = false;
  const keep = (why: UserText, isAborted = false): Unresolved => {
    isKept = true;
    return { why: say`${why}; what you saved is in ${files.MERGED}`, isAborted };
  };
  try {
    const markers = writeVersions(files, versions, shown);
    const exit = await tool.run(files, versions.base !== null);
    if (context.interruption.signal.aborted) throw interruptedError();
    const isSaved =
      (fs.statSync(files.MERGED, { throwIfNoEntry: false })?.mtimeMs ?? UNSAVED_MS) !== UNSAVED_MS;
    const failure = exit === 0 ? null : `${tool.name} ended with ${exit}`;
    if (!isSaved) return { why: failure ?? `${tool.name} saved nothing`, isAborted: true };
    if (failure !== null && !tool.ignoresExit) return keep(failure, true);
    const merged = fs.readFileSync(files.MERGED);
    if (countConflictMarkers(merged) > markers) return keep('conflict markers are left', true);
    const isWritten = await write(merged).catch(rethrowIfBug);
    if (isWritten instanceof WnError) return keep(isWritten.message, true);
    return isWritten ? null : keep(`it has changed while ${tool.name} was open`);
  } finally {
    const { BASE, LOCAL, REMOTE } = files;
    for (const each of isKept ? [BASE, LOCAL, REMOTE] : [folder])
      fs.rmSync(each, { recursive: true, force: true });
  }
}

function hashOnDisk({ work }: Repository, path: string): string | null {
  return work.dir.stat(path)?.kind === 'file' ? hashOfFile(work.dir, path) : null;
}

function filesIn(folder: string, path: string): GitToolFiles {
  const name = nameForTool(baseName(path));
  const ending = extname(name);
  const named = (side: string): string =>
    join(folder, `${name.slice(0, name.length - ending.length)}_${side}${ending}`);
  return {
    BASE: named('BASE'),
    LOCAL: named('LOCAL'),
    REMOTE: named('REMOTE'),
    MERGED: join(folder, name),
  };
}

/** The time of the file for the result until the tool saves it. Any disk can store it exactly. */
const UNSAVED_MS = Date.UTC(2000, 0, 2);

/** Returns the number of lines that look like conflict markers, but belong to the versions. */
function writeVersions(
  files: GitToolFiles,
  { base, mine, theirs }: WholeVersions,
  shown: Pick<RenderedFile, 'pieces'>,
): number {
  writeForTool(files.BASE, base?.() ?? []);
  writeForTool(files.LOCAL, mine());
  writeForTool(files.REMOTE, theirs());
  const [ours, others] = [files.LOCAL, files.REMOTE].map((file) =>
    fs.statSync(file).size > TEXT_BYTES_MAX ? null : fs.readFileSync(file),
  );
  const marked = ours && others ? withConflictMarkers(ours, others) : null;
  writeForTool(files.MERGED, marked === null ? shown.pieces() : [marked]);
  fs.utimesSync(files.MERGED, UNSAVED_MS / 1_000, UNSAVED_MS / 1_000);
  return Math.max(...[ours, others].map((bytes) => (bytes ? countConflictMarkers(bytes) : 0)));
}

type ConflictTest = (conflict: Conflict) => boolean;

/** The user's result becomes the write that shows, so the others tell a seen conflict from a new one. */
function seenTest({ replica }: Repository, opened: readonly ContentConflict[]): ConflictTest {
  const seen = new Set(opened.flatMap((conflict) => writesOf(replica, conflict)));
  return (conflict) =>
    isContentConflict(replica, conflict) &&
    writesOf(replica, conflict).every((at, index) => index === 0 || seen.has(at));
}

/** Writes nothing and returns false if the file is no longer the one that was opened. */
function writeMerged(
  repository: Repository,
  path: string,
  opened: RenderedFile,
  wasSeen: ConflictTest,
  merged: Uint8Array,
): Promise<boolean> {
  const { own: work } = repository;
  return work.transact(() => {
    const isSame =
      hashOnDisk(repository, path) === opened.hash &&
      contentConflictsOf(repository, path).every(wasSeen);
    if (isSame) work.dir.write(path, merged);
    return Promise.resolve(isSame);
  });
}

/**
 * Commits the result like any edit. That settles the places which it changes, and a second commit
 * those where the user has kept what showed.
 */
async function commitMerged(
  { repository, committer }: Session,
  path: string,
  wasSeen: ConflictTest,
): Promise<CommitOutcome | Unresolved> {
  const { replica, own: work } = repository;
  const edit = await committer.commit({
    message: FILE_MESSAGES.resolve(path, 'merge tool'),
    under: [path],
    restored: { paths: new Set([path]), deleted: [], isDecision: true },
  });
  const [refused] = edit.refused;
  if (refused !== undefined) return { why: say`your result is in the file, but ${refused.why}` };
  if (!conflictsOfFile(replica, path).some(wasSeen)) return edit;
  const choice = { take: 'kept' } as const;
  return resolveConflicts(work, { path, matches: wasSeen, choice, dropsWaiting: true }, committer);
}
