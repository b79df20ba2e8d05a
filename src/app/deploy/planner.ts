/**
 * What all plans of `wn deploy` share. Planning only reads, and never waits, so that an anchor can do
 * it between two writes. A plan that needs a write before it can go on yields that write.
 */
import { orNull } from '../../core/errors.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { StateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { StoredMoment, TagPlace, TagState } from '../../repo/tags/api.js';
import { exactFilesOf, type ExactFiles } from '../../tree/commit/exactFiles.js';
import { LOCK_FILE } from '../../tree/follow/moveRecord.js';
import { changesFile, type PathChange } from '../../tree/history/changedPaths.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { openState } from '../../tree/text/taggedFiles.js';
import type { FileDifferences } from '../history/unreleased.js';
import { countWithNoun } from '../results/counted.js';
import { namesInProse } from '../results/inWords.js';
import { Releases, type GoodRelease } from './releases.js';
import type { BlobRef } from '../../repo/blobs/api.js';

export const PATHS_NAMED_MAX = 10;

/** One `wn deploy`. */
export interface DeployRun {
  /** Random digits that tell the runs apart. */
  readonly run: string;
  /** In the order of a release. The last one is production. */
  readonly tags: readonly string[];
}

export interface DeployNote {
  readonly text: string;
  /** A warning is printed also with `--quiet`. */
  readonly isWarning: boolean;
}

/** What a plan adds to the command's result. */
export interface DeployFindings {
  /** The files outside of the build's folder that differ between the two states. */
  readonly otherChanges: readonly string[];
  /** The committed changes that a release has left out. */
  readonly unreleased?: FileDifferences;
  /** For a promotion: what was different outside of its paths when the build passed. */
  readonly passedWith?: FileDifferences;
}

export interface PlannedMove {
  readonly tag: string;
  readonly state: TagState;
  /** Its last line is the move's record. */
  readonly message: string;
  /** What to print once the tag has moved. */
  readonly report: string;
}

export interface SourcedMove extends PlannedMove {
  /** The earlier moves from which the state takes its files, besides the newest ones. */
  readonly sources: readonly TagPlace[];
}

/** A commit that gives `paths` what `wanted` has there. */
export interface FolderChange {
  readonly folder: string;
  readonly wanted: ExactFiles;
  /** Sorted. Without any, nothing is committed. */
  readonly paths: readonly string[];
  readonly message: string;
  /** Printed after the commit. */
  readonly warning: string | null;
}

/**
 * A tag can only name moments of the workspace. So a release commits the wanted files, and then what the
 * workspace had there again, which `present` reads.
 */
export interface InterimChange {
  readonly wanted: ExactFiles;
  readonly present: (workspace: StateAtMoment) => ExactFiles;
  readonly message: string;
}

export const RESTORING_MESSAGE = 'the workspace’s own version again';

export type PlanStep =
  /** A person's copy must have no uncommitted changes there. */
  | {
      readonly step: 'committed';
      readonly under: readonly string[];
      readonly keeps: readonly string[];
    }
  /** Nothing refuses the release. From here on, a failure must take the build back. */
  | { readonly step: 'checked'; readonly keeps: readonly string[] }
  /** The plan will read these contents. */
  | { readonly step: 'fetch'; readonly blobs: readonly BlobRef[] }
  | { readonly step: 'build'; readonly change: FolderChange }
  /** The plan goes on with the moment between the two commits. */
  | { readonly step: 'interim'; readonly change: InterimChange };

export type Planning<Plan> = Generator<PlanStep, Plan, StoredMoment | undefined>;

export function* momentWith(change: InterimChange): Planning<StoredMoment> {
  return (yield { step: 'interim', change })!;
}

/** What to print once a change is committed. */
export function notesOfChange(change: FolderChange): readonly DeployNote[] {
  const { folder, wanted, paths, message, warning } = change;
  const count = paths.filter((path) => wanted.get(path)?.type !== 'folder').length;
  const text = `committed ${countWithNoun(count, 'change')} in ${folder}: ${message}`;
  return [
    ...(paths.length === 0 ? [] : [{ text, isWarning: false }]),
    ...(warning === null ? [] : [{ text: warning, isWarning: true }]),
  ];
}

export class Planner {
  readonly releases: Releases;
  readonly run: string;
  readonly tags: readonly string[];
  /** What the plan has to say. The caller takes them off the list. */
  readonly notes: DeployNote[] = [];
  findings: DeployFindings = { otherChanges: [] };

  constructor(
    readonly replica: Replica,
    { run, tags }: DeployRun,
  ) {
    [this.run, this.tags] = [run, tags];
    this.releases = new Releases(replica, tags.at(-1)!);
  }

  /** The given tags, and others that earlier releases have used. Production comes first. */
  get allTags(): readonly string[] {
    return [...new Set([...this.tags.toReversed(), ...this.releases.tagsInUse()])];
  }

  report(text: string): void {
    this.notes.push({ text, isWarning: false });
  }

  warn(text: string): void {
    this.notes.push({ text, isWarning: true });
  }

  /**
   * A tag's last good release before this run. A new tag has that of production, and so does one whose
   * state can't be opened, as after a recovery.
   */
  goodOf(tag: string): GoodRelease | null {
    const { replica, releases, run } = this;
    // A finish whose outcome was unknown may have been recorded.
    const isOwn = ({ move }: GoodRelease): boolean => {
      const record = releases.recordOf(move);
      return record?.step === 'release' && record.run === run;
    };
    const good =
      releases
        .of(tag)
        .good()
        .find((each) => !isOwn(each)) ?? null;
    if (tag === releases.production) return good;
    const opens = good !== null && orNull(() => openState(replica, good.move.state)) !== null;
    return opens ? good : this.goodOf(releases.production);
  }

  filesOf(state: StoredMoment, folder: string): ExactFiles {
    return exactFilesOf(openState(this.replica, state), folder);
  }

  /** Names what a move changes on the servers beside a build's folders. */
  nameOtherChanges(changes: readonly PathChange[], folders: readonly string[], what: string): void {
    const otherChanges = changes
      .filter(changesFile)
      .map(({ path }) => path)
      .filter((path) => path !== LOCK_FILE && !matchesPathFilter(path, folders));
    this.findings = { ...this.findings, otherChanges };
    if (otherChanges.length === 0) return;
    const where = folders.length === 0 ? '' : ` outside of ${namesInProse(folders)}`;
    this.warn(`${what}${where}: ${firstFew(otherChanges, PATHS_NAMED_MAX)}`);
  }
}
