/**
 * What the moves of tags say about releases (docs/design/deploy.md). A build is its moves: a file that
 * named it would change the state's id, and a job's disk is gone when a later job needs the answer.
 */
import type { Hlc } from '../../core/model/hlc.js';
import { showId } from '../../core/model/ids.js';
import { shortStateId } from '../../core/text/tagName.js';
import type { Replica } from '../../repo/replica.js';
import {
  isTagPlace,
  mayHaveMoveAbout,
  movesAbout,
  movesFrom,
  movesOfTag,
  namesOfDeployedTags,
  type MoveTopic,
  type TagMove,
  type TagPlace,
  type TagState,
} from '../../repo/tags/api.js';
import {
  finishTagOf,
  foldersOfRelease,
  keysOfRelease,
  recordOfMove,
  unfinishedTest,
  type MoveRecord,
  type ReleaseRecord,
} from '../../tree/follow/moveRecord.js';
import { commitOfMove } from '../delivery/rollout.js';
import { namesInProse } from '../results/inWords.js';

/** A state that production has named without a failure. */
export interface GoodRelease {
  readonly move: TagPlace;
  readonly build: string | null;
  /** The commit, the time and the record of the move that first made this state good. */
  readonly origin: string;
  readonly madeAt: Hlc;
  /** Null for a state that somebody has tagged by hand. */
  readonly record: ReleaseRecord | null;
}

/** Projects may give the same name to their builds, so a folder can be part of it. */
export interface BuildName {
  readonly name: string;
  /** Null for all folders. */
  readonly folder: string | null;
}

export function isOfBuild(
  release: Pick<GoodRelease, 'build' | 'record'>,
  { name, folder }: BuildName,
): boolean {
  const { build, record } = release;
  return (
    build === name &&
    (folder === null || (record !== null && foldersOfRelease(record).includes(folder)))
  );
}

/** A good release that no undo has taken back. */
export interface ReleaseInForce extends GoodRelease {
  /** What production had before. */
  readonly previous: GoodRelease | null;
}

/** One tag's move by `wn deploy --undo`. */
export interface UndoMove {
  readonly build: string;
  readonly from: TagState;
  readonly to: TagState;
}

export interface BuildMove {
  readonly move: TagPlace;
  readonly record: ReleaseRecord;
}

/** Such as `build 41`, or the state's id if somebody has tagged it by hand. */
export function releaseLabel(build: string | null, state: string): string {
  return build === null ? shortStateId(state) : `build ${build}`;
}

/** Such as `build 41 of site`. */
export function buildText(record: ReleaseRecord): string {
  const folders = foldersOfRelease(record);
  return `build ${record.build}${folders.length === 0 ? '' : ` of ${namesInProse(folders)}`}`;
}

export function labelOfRelease({ build, move }: Pick<GoodRelease, 'build' | 'move'>): string {
  return releaseLabel(build, showId(move.state.id));
}

/** The releases to one production tag. Each call reads the history as it is then. */
export class Releases {
  constructor(
    private readonly replica: Replica,
    readonly production: string,
    /** A tag that appears during a job's turn has no release. */
    private readonly tags = namesOfDeployedTags(replica).filter((name) => {
      const [move] = movesOfTag(replica, name);
      return isTagPlace(move);
    }),
  ) {}

  /** The releases to another tag, as its own jobs see them. */
  of(tag: string): Releases {
    return new Releases(this.replica, tag, this.tags);
  }

  newestMove(tag: string): TagMove | undefined {
    const [move] = movesOfTag(this.replica, tag);
    return move;
  }

  /** Null for a move by hand. */
  recordOf(move: TagMove | undefined): MoveRecord | null {
    return recordOfMove(this.replica, move);
  }

  /**
   * The last good release, then the one before it, and so on. Leaves out the releases that never
   * finished, and those that a later move has taken back.
   */
  *good(): Generator<GoodRelease> {
    const isUnfinished = unfinishedTest(this.replica);
    /** The move back whose origin is still to come. */
    let back: TagPlace | null = null;
    let origin: string | null = null;
    let tag = this.production;
    for (const visited = new Set<string>(); !visited.has(tag);) {
      visited.add(tag);
      for (const move of movesOfTag(this.replica, tag)) {
        const commit = showId(commitOfMove(this.replica, move));
        if (origin !== null && commit !== origin) continue;
        if (!isTagPlace(move)) return;
        const record = this.recordOf(move);
        if (record?.step === 'return' && back === null) {
          back = move;
          origin = record.origin;
          continue;
        }
        const made = {
          origin: commit,
          madeAt: move.hlc,
          record: record?.step === 'release' ? record : null,
        };
        if (back !== null || !isUnfinished(move, record))
          yield { move: back ?? move, build: record?.build ?? null, ...made };
        back = origin = null;
      }
      if (back === null) return;
      // A canary goes back to a release of its production, and so takes over that tag's history.
      tag = this.recordOf(back)!.tags.at(-1)!;
    }
    if (back !== null && origin !== null)
      yield {
        move: back,
        build: this.recordOf(back)!.build,
        origin,
        madeAt: back.hlc,
        record: null,
      };
  }

  /** Like `good`, without the undos of earlier builds, and without the builds that those took back. */
  *inForce(): Generator<ReleaseInForce> {
    const undos: ReleaseRecord[] = [];
    const isUndone = (record: ReleaseRecord): boolean =>
      undos.some(
        (undo) =>
          undo.undoes === record.build &&
          keysOfRelease(record).every((key) => undo.with?.includes(key)),
      );
    const all = this.good();
    for (let next = all.next(); next.done !== true;) {
      const release = next.value;
      next = all.next();
      const { record } = release;
      if (record?.undoes !== undefined) undos.push(record);
      else if (record === null || !isUndone(record))
        yield { ...release, previous: next.done ? null : next.value };
    }
  }

  /**
   * False only if none of the good releases has this topic. Ask it before a search, or each release of
   * one project would read the whole history of all others.
   */
  mayHave(topic: MoveTopic): boolean {
    const { replica } = this;
    const tags = new Set([this.production]);
    for (const tag of tags) {
      if (mayHaveMoveAbout(replica, tag, topic)) return true;
      // `good` may go on in the history of those tags.
      for (const other of namesOfDeployedTags(replica))
        if (mayHaveMoveAbout(replica, tag, `return for ${other}`)) tags.add(other);
    }
    return false;
  }

  /** The good releases of this folder since the last move by hand, and after a time. Newest first. */
  *goodIn(folder: string, afterAt: Hlc = -1n): Generator<GoodRelease, undefined> {
    for (const release of this.mayHave(`folder ${folder}`) ? this.inForce() : []) {
      if (release.record === null || release.madeAt <= afterAt) return;
      if (foldersOfRelease(release.record).includes(folder)) yield release;
    }
  }

  lastGoodIn(folder: string): GoodRelease | null {
    return this.goodIn(folder).next().value ?? null;
  }

  hasLaterBuild({ move, record }: BuildMove, folder: string): boolean {
    const [last] = this.goodIn(folder, move.hlc);
    return last !== undefined && last.build !== record.build;
  }

  /** True if any tag has a later build in that folder, such as a canary that waits for an approval. */
  isReplaced(build: BuildMove, folder: string): boolean {
    return this.tags.some((name) => this.of(name).hasLaterBuild(build, folder));
  }

  /** The releases under this name that have finished on any production, newest first. */
  passed(build: string): readonly BuildMove[] {
    const isUnfinished = unfinishedTest(this.replica);
    return this.productions()
      .flatMap((releases) => [...releases.buildsAt(releases.production, false, build)])
      .filter(({ move, record }) => !isUnfinished(move, record))
      .sort((a, b) => (a.move.hlc < b.move.hlc ? 1 : -1));
  }

  /** The releases to each tag that a job has named last. */
  productions(): readonly Releases[] {
    const start = finishTagOf('');
    return this.tags.flatMap((name) =>
      name.startsWith(start) ? this.of(name.slice(start.length)) : [],
    );
  }

  *undos(): Generator<UndoMove> {
    for (const { production } of this.productions()) {
      for (const move of movesAbout(this.replica, production, 'undo')) {
        const build = this.recordOf(move)?.undoes;
        const [, before] = movesFrom(this.replica, move);
        if (build !== undefined && isTagPlace(move) && isTagPlace(before))
          yield { build, from: before.state, to: move.state };
      }
    }
  }

  isUnfinished(move: TagMove): boolean {
    return unfinishedTest(this.replica)(move, this.recordOf(move));
  }

  lastGood(): GoodRelease | null {
    const [last = null] = this.good();
    return last;
  }

  /** Whether a release has finished, and no later move has taken it back. */
  isGood({ move, record }: BuildMove): boolean {
    for (const { move: good, build } of record.undoes === undefined
      ? this.inForce()
      : this.good()) {
      if (build === record.build && good.state.id === move.state.id) return true;
      if (good.hlc < move.hlc) break;
    }
    return false;
  }

  /**
   * Where an undo of the build goes if production has it. Repeats of the build don't count. Nor does a
   * build that was taken back from a later stage: the last tag of its job, or `lastStage`.
   */
  lastGoodExcept(
    build: BuildName,
    lastStage = this.production,
    beforeAt?: Hlc,
  ): GoodRelease | null {
    for (const release of this.good()) {
      if (beforeAt !== undefined && release.madeAt >= beforeAt) continue;
      const stages = [lastStage, ...(this.recordOf(release.move)?.tags.slice(-1) ?? [])];
      const isTakenBack = (tag: string): boolean =>
        tag !== this.production && this.of(tag).hasTakenBack(release);
      if (!isOfBuild(release, build) && !stages.some(isTakenBack)) return release;
    }
    return null;
  }

  private hasTakenBack({ build, record }: GoodRelease): boolean {
    for (const each of build === null ? [] : this.buildsAt(this.production, false, build))
      if (each.record.folder === record?.folder) return !this.isGood(each);
    return false;
  }

  /** The tags that name a state because `wn deploy` has released to this production. */
  tagsInUse(): readonly string[] {
    return this.tags.flatMap((name) => (this.isInUse(name) ? name : []));
  }

  isInUse(tag: string): boolean {
    const record = this.recordOf(this.newestMove(tag));
    return record?.step !== 'finish' && this.isOfProduction(record);
  }

  /** The newest move of a tag, if it is that of a release which has never passed, as after a kill. */
  leftover(tag: string): BuildMove | null {
    const move = this.newestMove(tag);
    const record = this.recordOf(move);
    if (!isTagPlace(move) || record?.step !== 'release' || !this.isOfProduction(record))
      return null;
    return unfinishedTest(this.replica)(move, record) ? { move, record } : null;
  }

  /**
   * The moves that have released a build to the tag, newest first. With `ofAnyJob`, for any production.
   * With `build`, only those of that name, for which it reads no others.
   */
  *buildsAt(tag: string, ofAnyJob = false, build?: string): Generator<BuildMove, undefined> {
    const ofJobs = ofAnyJob ? null : (`release for ${this.production}` as const);
    const topic = build === undefined ? ofJobs : (`build ${build}` as const);
    const moves =
      topic === null ? movesOfTag(this.replica, tag) : movesAbout(this.replica, tag, topic);
    for (const move of moves) {
      const record = this.recordOf(move);
      if (!isTagPlace(move) || record?.step !== 'release') continue;
      if (ofAnyJob || this.isOfProduction(record)) yield { move, record };
    }
  }

  /** When a build of this name was first released to any tag. Null if none was. */
  firstReleasedAt(build: string): Hlc | null {
    const times = namesOfDeployedTags(this.replica).flatMap((tag) =>
      Array.from(this.buildsAt(tag, true, build), ({ move }) => move.hlc),
    );
    return times.length === 0 ? null : times.reduce((a, b) => (a < b ? a : b));
  }

  private isOfProduction(record: MoveRecord | null): boolean {
    return record?.tags.at(-1) === this.production;
  }
}
