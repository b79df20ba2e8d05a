/**
 * Finds what `--with` brings to a tag. Builds pass through the workspace, so a file there may belong to a
 * build that the tag lacks. Then only the edits that people have made since are applied to the tag's version.
 */
import { WnError } from '../../core/errors.js';
import { elsewhere, wn, workspacePath } from '../../core/hints/commandLine.js';
import type { NodeId } from '../../core/model/ids.js';
import { hasSaltMark } from '../../core/model/saltMarks.js';
import { say } from '../../core/phrase.js';
import { decodeText, encodeText } from '../../core/text/textForm.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import { liveOpLocationsOnNode } from '../../repo/fold/api.js';
import {
  commitKey,
  commitsOfChange,
  includes,
  type CommitRef,
  type Frontier,
} from '../../repo/history/api.js';
import {
  keyOfPath,
  momentOfCommit,
  momentWithout,
  stateAtMomentSync,
  type StateAtMoment,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  isSameFile,
  RELEASE_MARKS,
  storeExactContent,
  type ExactFile,
  type ExactFiles,
  type ReleaseMark,
} from '../../tree/commit/exactFiles.js';
import { changedPaths, changesFile, type PathChange } from '../../tree/history/changedPaths.js';
import { isBelowAnyFolder, matchesPathFilter } from '../../tree/paths/names.js';
import { fileHash, renderNode } from '../../tree/text/renderFile.js';
import { fileFactsOf, type FileFacts } from '../../tree/text/taggedFiles.js';
import type { ViewEntry } from '../../repo/view.js';
import type { Planner, Planning } from './planner.js';
import type { ReleaseScope } from './mix.js';

/** A path in one state. */
interface Version {
  readonly state: StateAtMoment;
  readonly entry: ViewEntry | null;
}

interface PendingMerge {
  readonly path: string;
  /** What people have edited, what the tag has, and what the workspace has. */
  readonly versions: readonly [Version, Version, Version];
}

export interface PeoplesEdits {
  readonly scope: ReleaseScope;
  /** The files that change, with those of `merges`. */
  readonly edited: readonly string[];
  readonly merges: readonly PendingMerge[];
  /** The files that differ only because of a build. They stay as the tag has them. */
  readonly built: readonly string[];
}

/** Looks at the differences at or below `paths`, except those that `isOwnBuild` has anyway. */
export function findPeoplesEdits(
  replica: Replica,
  [tagged, present]: readonly [StateAtMoment, StateAtMoment],
  paths: readonly string[],
  isOwnBuild: (path: string) => boolean,
): PeoplesEdits {
  const history = new ReleaseCommits(replica, tagged, present);
  const [taken, kept, merges] = [[] as PathChange[], [] as PathChange[], [] as PendingMerge[]];
  const built: string[] = [];
  for (const change of paths.length === 0 ? [] : changedPaths(tagged, present, paths)) {
    const { path, before, after } = change;
    if (!matchesPathFilter(path, paths) || isOwnBuild(path)) continue;
    const [ofTag, now] = [
      { state: tagged, entry: before },
      { state: present, entry: after },
    ];
    const base = history.baseOfEdits(change);
    const isEdited = base === null || !isSameVersion(base, now);
    (isEdited ? taken : kept).push(change);
    if (!isEdited && base.isBuild && changesFile(change)) built.push(path);
    const isApplied = base === null || after === null || after.type === 'folder';
    if (!isApplied && [now, ofTag].every((each) => !isSameVersion(base, each)))
      merges.push({ path, versions: [base, ofTag, now] });
  }
  const keptPaths = kept.map(({ path }) => path);
  const mixed = paths.filter((top) => keptPaths.some((path) => matchesPathFilter(path, [top])));
  // A build may have thousands of files, and people edit few. So the scope names those few.
  const tops = new Set([
    ...paths.filter((top) => !mixed.includes(top)),
    ...taken.flatMap(({ path }) => (matchesPathFilter(path, mixed) ? path : [])),
  ]);
  const keeps = keptPaths.filter((path) => isBelowAnyFolder(path, tops));
  return {
    scope: { keys: [...tops].map(keyOfPath), keeps: keeps.map(keyOfPath) },
    edited: taken.filter(changesFile).map(({ path }) => path),
    merges,
    built,
  };
}

function factsOf({ state, entry }: Version): FileFacts | undefined {
  return entry === null ? undefined : fileFactsOf(state, entry);
}

function isSameVersion(one: Version, other: Version): boolean {
  return isSameFile(factsOf(one), factsOf(other));
}

interface MarkedCommit {
  readonly ref: CommitRef;
  /** Absent for a person's commit. */
  readonly mark: ReleaseMark | undefined;
  /** True if the tag's version has this commit. */
  readonly isTagged: boolean;
}

/** Tells the commits of `wn deploy` from people's, between a tag's state and a later one. */
export class ReleaseCommits {
  private readonly marks = new Map<string, ReleaseMark | undefined>();
  private readonly states = new Map<string, StateAtMoment>();

  constructor(
    private readonly replica: Replica,
    private readonly tagged: StateAtMoment,
    private readonly later: StateAtMoment,
  ) {}

  /** Whether `wn deploy` has written to the file since the tag's version. */
  hasBuild(change: PathChange): boolean {
    return this.commitsOn(change).some(({ mark, isTagged }) => mark !== undefined && !isTagged);
  }

  /** Whether `wn deploy` has made the last change of the file. */
  isBuilt(change: PathChange): boolean {
    const [newest] = this.commitsOn(change);
    return newest?.mark !== undefined;
  }

  /** The version that people have edited. Null if that is the tag's. */
  baseOfEdits(change: PathChange): (Version & { readonly isBuild: boolean }) | null {
    const { node } = (change.after ?? change.before)!;
    const commits = [...this.commitsOn(change)];
    const { ref, mark, isTagged } =
      commits.find((each) => each.mark === 'release' && !each.isTagged) ?? commits.at(-1) ?? {};
    // The tag has a merged version, and so the edits that the workspace had then.
    const isMerged = isTagged === true && mark === 'forTag';
    if (ref === undefined || !(isMerged || (mark !== undefined && !isTagged))) return null;
    // Somebody may have started again from the tag's file.
    const ofTag = { state: this.tagged, entry: change.before };
    const since = commits.slice(
      0,
      commits.findIndex((each) => each.ref === ref),
    );
    const isRestored = since.some(
      (each) => each.mark === undefined && isSameVersion(this.versionAt(each.ref, node), ofTag),
    );
    return isRestored ? null : { ...this.versionAt(ref, node, isMerged), isBuild: !isMerged };
  }

  /** Newest first, and up to the first one that the tag has. */
  private *commitsOn({ path, before, after }: PathChange): Generator<MarkedCommit> {
    const { replica } = this;
    const [tagged, later] = [frontierAt(this.tagged, path), frontierAt(this.later, path)];
    for (const { ref } of liveOpLocationsOnNode(replica, (after ?? before)!.node, 'newest first')) {
      if (!includes(later, ref)) continue;
      const mark = this.marks.getOrInsertComputed(commitKey(ref), () => {
        const groups = replica.fold.groups.of(replica.history.commit(ref));
        return RELEASE_MARKS.find((each) => hasSaltMark(groups, each));
      });
      const isTagged = includes(tagged, ref);
      yield { ref, mark, isTagged };
      if (isTagged) return;
    }
  }

  private versionAt(ref: CommitRef, node: NodeId, isBefore = false): Version {
    const { replica } = this;
    const state = this.states.getOrInsertComputed(`${commitKey(ref)} ${isBefore}`, () => {
      const at = commitsOfChange(replica.history, ref).at(isBefore ? 0 : -1)!;
      const moment = momentOfCommit(replica, at);
      return stateAtMomentSync(replica, isBefore ? momentWithout(moment, at) : moment);
    });
    return { state, entry: state.view.entryOf(node) };
  }
}

function frontierAt(state: StateAtMoment, path: string): Frontier {
  const part = state.parts?.findLast((each) => matchesPathFilter(path, [each.path]));
  return (part?.state ?? state).frontier;
}

/** The tag's files with people's edits. Throws `conflict` if the edits don't apply cleanly. */
export function* applyEdits(
  planner: Planner,
  merges: readonly PendingMerge[],
): Planning<ExactFiles> {
  const blobs = merges
    .flatMap(({ versions }) => versions)
    .flatMap(({ state, entry }) => (entry && state.view.blobOf(entry.node)) ?? []);
  if (blobs.length > 0) yield { step: 'fetch', blobs };
  return new Map(
    merges.map((merge) => {
      const file = mergedFile(merge);
      if (file === null) throw notApplicable(merge, planner.releases.production);
      return [merge.path, file];
    }),
  );
}

function mergedFile({ path, versions }: PendingMerge): ExactFile | null {
  const [base, ofTag, now] = versions.map(({ state, entry }) => {
    const shown = entry && renderNode(state, entry.node, path);
    const bytes = shown?.type === 'file' ? shown.read() : null;
    const decoded = bytes && decodeText(bytes);
    return shown?.type === 'file' && decoded?.ok ? { ...shown, ...decoded } : null;
  });
  if (!base || !ofTag || !now) return null;
  const merged = mergeFile(path, { base: base.text, earlier: ofTag.text, later: now.text });
  if (merged.clashes.length > 0) return null;
  const bytes = encodeText(merged.text, ofTag);
  const bit = (name: 'executable' | 'isPrivate'): boolean =>
    (now[name] === base[name] ? ofTag : now)[name];
  return {
    type: 'file',
    hash: fileHash(bytes),
    isExecutable: bit('executable'),
    isPrivate: bit('isPrivate'),
    store: (replica) => storeExactContent(replica, path, bytes),
  };
}

function notApplicable({ path, versions: [, ofTag] }: PendingMerge, tag: string): WnError {
  const restore = elsewhere(wn('restore', [workspacePath(path)], { at: tag }));
  const [what, hint] =
    ofTag.entry === null
      ? [`${tag} has no such file`, 'release that build first, or leave the file out of --with']
      : [
          `they don’t apply cleanly to the version that ${tag} has`,
          say`to start from that version, run in a copy: ${restore}; then make the edits again, commit them, and repeat this command`,
        ];
  const message = `the edits of ${path} were made to a build that ${tag} lacks, and ${what}`;
  return new WnError('conflict', message, {
    safe: 'nothing was changed',
    hint,
    details: { reason: 'other_build' },
  });
}
