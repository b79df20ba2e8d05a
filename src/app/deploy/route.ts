/** What `wn deploy` needs of the place where it plans and writes: a copy, or the anchors. */
import { showId } from '../../core/model/ids.js';
import type { ServerWait, WaitResult } from '../delivery/verdict.js';
import { lastDecision, movedMeanwhile } from '../history/moveTag.js';
import type { Build } from './build.js';
import type { ReleaseOrder } from './content.js';
import type {
  DeployFindings,
  DeployNote,
  DeployRun,
  PlannedMove,
  Planner,
  SourcedMove,
} from './planner.js';
import type { BuildName } from './releases.js';
import {
  planLeftovers,
  planTakeBack,
  type FailedRelease,
  type FolderReturn,
  type ReturnPlan,
} from './returns.js';
import type { DeployTurn } from './turn.js';
import { planUndo } from './undo.js';
import type { UserText } from '../../core/phrase.js';
import { commitOfMove } from '../delivery/rollout.js';

export interface DeployOptions extends DeployRun {
  /** For each tag. 0 waits for no server. */
  readonly waitMs: number;
  readonly maxLagMs: number | null;
  readonly timeoutMs: number;
  /** The token of a claim under which the command runs. */
  readonly token: number | undefined;
}

/** An order with the build on this machine. */
export interface LocalOrder extends ReleaseOrder {
  readonly build: Build | null;
}

export type ReturnOrder =
  | { readonly reason: 'leftovers'; readonly replaced: string | null }
  | ({ readonly reason: 'failure' } & FailedRelease)
  | ({ readonly reason: 'undo' } & BuildName);

export type NotePrinter = (
  notes: readonly (Omit<DeployNote, 'text'> & { readonly text: UserText })[],
) => Promise<void>;

export interface ReleaseListener {
  readonly print: NotePrinter;
  /** Called before the release changes anything. `keeps` are the folders inside the build's that stay. */
  checked(keeps: readonly string[]): void;
}

export interface PreparedRelease {
  /** One for each of the run's tags, in their order. */
  readonly moves: readonly PlannedMove[];
  readonly findings: DeployFindings;
}

/** Each call after `takeTurn` stands for itself, so that another route can go on with the next one. */
export interface DeployRoute {
  /** Throws what refuses a release without a wait for the turn. */
  check(order: LocalOrder): Promise<void>;
  takeTurn(): Promise<DeployTurn>;
  /** Has these tags, and all that the run concerns. `fetches` first gets what others have committed. */
  survey(
    known: readonly string[],
    fetches: 'all' | 'moves' | 'nothing',
  ): Promise<readonly TagFacts[]>;
  /** Plans the release, and commits the build. */
  prepare(order: LocalOrder, listener: ReleaseListener): Promise<PreparedRelease>;
  /** Null if production has no earlier release. */
  planReturn(order: ReturnOrder): Promise<ReturnPlan | null>;
  /** False if the folder had nothing of the build. */
  returnFolder(folder: FolderReturn, own: Build | null, print: NotePrinter): Promise<boolean>;
  /** Makes a strong move, and returns its commit. Throws `conflict` if the tag has moved since the last survey. */
  move(move: PlannedMove): Promise<string>;
  /** Also sends the move. */
  waitForServers(wait: ServerWait): Promise<WaitResult>;
}

/** Where a tag stands. */
export interface TagFacts {
  readonly name: string;
  /** The commit of its newest move, as printed. Null if it has none. */
  readonly commit: string | null;
  /** The entry that last decided the tag, or 0. */
  readonly decidedAt: number;
  readonly state: string | null;
  /** Both are null after a move by hand. */
  readonly build: string | null;
  readonly run: string | null;
  readonly isUnfinished: boolean;
  /** Says who has made the newest move. */
  readonly movedText: string;
}

/** Production comes first. */
export function surveyTags(planner: Planner, known: readonly string[]): readonly TagFacts[] {
  const { replica, releases } = planner;
  return [...new Set([...known, ...planner.allTags])].map((name) => {
    const move = releases.newestMove(name);
    const record = releases.recordOf(move);
    return {
      name,
      commit: move === undefined ? null : showId(commitOfMove(replica, move)),
      decidedAt: lastDecision(replica, name),
      state: move?.state ? showId(move.state.id) : null,
      build: record?.build ?? null,
      run: record?.run ?? null,
      isUnfinished: move !== undefined && releases.isUnfinished(move),
      movedText: movedMeanwhile(replica, name).message,
    };
  });
}

export function planReturn(planner: Planner, order: ReturnOrder): ReturnPlan<SourcedMove> | null {
  if (order.reason === 'leftovers') return planLeftovers(planner, order.replaced);
  return order.reason === 'failure' ? planTakeBack(planner, order) : planUndo(planner, order);
}
