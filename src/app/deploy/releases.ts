/**
 * What the moves of tags say about releases (docs/design/deploy.md). A build is its moves: a file that
 * named it would change the state's id, and a job's disk is gone when a later job needs the answer.
 */
import { parseJson } from '../../core/encoding/json.js';
import { showId } from '../../core/model/ids.js';
import { shortStateId } from '../../core/text/tagName.js';
import type { Replica } from '../../repo/replica.js';
import {
  isTagPlace,
  listTags,
  movesOfTag,
  type TagMove,
  type TagPlace,
} from '../../repo/tags/api.js';
import { commitOfMove } from '../delivery/rollout.js';
import { messageOf } from '../results/commit.js';

/** The last line of a move's message begins like this. JSON follows. */
const RECORD_MARK = 'wn-deploy: ';

interface RecordOfRun {
  /** Random digits that tell the runs of `wn deploy` apart, also those of one build. */
  readonly run: string;
  /** The last one is production. */
  readonly tags: readonly string[];
}

export interface ReleaseRecord extends RecordOfRun {
  readonly step: 'release';
  readonly build: string;
  readonly folder: string;
  /** The id of the state that an undo of this build returns to. Null for a first release. */
  readonly before: string | null;
}

interface ReturnRecord extends RecordOfRun {
  readonly step: 'return';
  /** The build to which the tag returns. Null for a state that somebody has tagged by hand. */
  readonly build: string | null;
  /** The commit of the move that first made this state good. */
  readonly origin: string;
}

interface FinishRecord extends RecordOfRun {
  readonly step: 'finish';
  readonly build: string;
}

export type MoveRecord = ReleaseRecord | ReturnRecord | FinishRecord;

/** A state that production has named without a failure. */
export interface GoodRelease {
  readonly move: TagPlace;
  readonly build: string | null;
  readonly origin: string;
}

export interface BuildMove {
  readonly move: TagPlace;
  readonly record: ReleaseRecord;
}

export function messageWithRecord(title: string, record: MoveRecord): string {
  return `${title}\n\n${RECORD_MARK}${JSON.stringify(record)}`;
}

/** A release has finished once this tag names it. A second move of production would make its servers wait again. */
export function finishTagOf(production: string): string {
  return `deployed/${production}`;
}

/** Such as `build 41`, or the state's id if somebody has tagged it by hand. */
export function releaseLabel(build: string | null, state: string): string {
  return build === null ? shortStateId(state) : `build ${build}`;
}

export function labelOfRelease({ build, move }: GoodRelease): string {
  return releaseLabel(build, showId(move.state.id));
}

/** The releases to one production tag. Each call reads the history as it is then. */
export class Releases {
  constructor(
    private readonly replica: Replica,
    readonly production: string,
  ) {}

  newestMove(tag: string): TagMove | undefined {
    const [move] = movesOfTag(this.replica, tag);
    return move;
  }

  /** Null for a move by hand. */
  recordOf(move: TagMove | undefined): MoveRecord | null {
    const line = (move && messageOf(this.replica, move.ref))?.split('\n').at(-1);
    if (line?.startsWith(RECORD_MARK) !== true) return null;
    const record = parseJson(line.slice(RECORD_MARK.length)) as MoveRecord | null;
    return Array.isArray(record?.tags) ? record : null;
  }

  /**
   * The last good release, then the one before it, and so on. Leaves out the releases that never
   * finished, and those that a later move has taken back.
   */
  *good(): Generator<GoodRelease> {
    let skipsTo: string | null = null;
    for (const move of movesOfTag(this.replica, this.production)) {
      const commit = showId(commitOfMove(this.replica, move));
      if (skipsTo !== null) {
        if (commit === skipsTo) skipsTo = null;
        continue;
      }
      if (!isTagPlace(move)) return;
      const record = this.recordOf(move);
      if (record?.step === 'return') skipsTo = record.origin;
      if (!this.isUnfinished(move))
        yield { move, build: record?.build ?? null, origin: skipsTo ?? commit };
    }
  }

  lastGood(): GoodRelease | null {
    const [last = null] = this.good();
    return last;
  }

  /** Whether a release has finished, and no later move has taken it back. */
  isGood({ move, record }: BuildMove): boolean {
    for (const { move: good, build } of this.good()) {
      if (build === record.build && good.state.id === move.state.id) return true;
      if (good.hlc < move.hlc) break;
    }
    return false;
  }

  /** Where an undo of the build goes if production has it. Repeats of the build don't count. */
  lastGoodExcept(build: string): GoodRelease | null {
    for (const release of this.good()) if (release.build !== build) return release;
    return null;
  }

  /** The tags that name a state because `wn deploy` has released to this production. */
  tagsInUse(): readonly string[] {
    return listTags(this.replica).flatMap(({ name }) => (this.isInUse(name) ? name : []));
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
    return this.isUnfinished(move) ? { move, record } : null;
  }

  /** The moves that have released a build to the tag, newest first. */
  *buildsAt(tag: string): Generator<BuildMove, undefined> {
    for (const move of movesOfTag(this.replica, tag)) {
      const record = this.recordOf(move);
      if (isTagPlace(move) && record?.step === 'release' && this.isOfProduction(record))
        yield { move, record };
    }
  }

  private isOfProduction(record: MoveRecord | null): boolean {
    return record?.tags.at(-1) === this.production;
  }

  private isUnfinished(move: TagMove): boolean {
    const record = this.recordOf(move);
    if (record?.step !== 'release') return false;
    // This production may be a stage of another one.
    for (const finish of movesOfTag(this.replica, finishTagOf(record.tags.at(-1)!))) {
      if (finish.hlc < move.hlc) break;
      if (this.recordOf(finish)?.run === record.run) return false;
    }
    return true;
  }
}
