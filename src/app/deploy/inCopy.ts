/** Plans and writes a release in a copy: a person's, or a job's temporary one. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import { type StoredMoment, describePresent } from '../../repo/tags/api.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import {
  commitExactFiles,
  differingPaths,
  blobAt,
  storeBodies,
} from '../../tree/commit/exactFiles.js';
import { FilelessCopy } from '../../tree/commit/filelessCopy.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { openState } from '../../tree/text/taggedFiles.js';
import { renewClaim, requireOwnClaimedNode } from '../claims/claims.js';
import { serversOfTag } from '../delivery/rollout.js';
import type { ServerWait, WaitResult } from '../delivery/verdict.js';
import { ConsensusClient } from '../group/client.js';
import { claimOn } from '../group/requests/claimsHere.js';
import { capForTags, moveTag } from '../history/moveTag.js';
import { waitInCopy } from '../history/waitForServers.js';
import { catchUpFully } from '../remotes/catchUp.js';
import { fetchBlobsOrThrow } from '../remotes/oldVersions.js';
import { fetchingAllReports } from '../remotes/sessionReports.js';
import { unwrittenText } from '../results/committed.js';
import { workCopyAfterClaimCheck } from '../strong/commitLevel.js';
import { notice, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import type { Build } from './build.js';
import { isReleased, keptFolders, pathsOf, requireNoConflict } from './content.js';
import { takeTurnInCopy } from './lockFile.js';
import { planRelease } from './planMoves.js';
import {
  notesOfChange,
  Planner,
  RESTORING_MESSAGE,
  type FolderChange,
  type InterimChange,
  type PlannedMove,
  type PlanStep,
} from './planner.js';
import { planFolderReturn, type FolderReturn, type ReturnPlan } from './returns.js';
import {
  planReturn,
  surveyTags,
  type DeployOptions,
  type DeployRoute,
  type LocalOrder,
  type NotePrinter,
  type PreparedRelease,
  type ReleaseListener,
  type ReturnOrder,
} from './route.js';
import type { DeployTurn } from './turn.js';

const NOTHING_CHANGED = 'nothing was changed';

export class DeployInCopy implements DeployRoute {
  private readonly group: ConsensusClient;
  private turn!: DeployTurn;

  /** Throws `denied`. */
  constructor(
    private readonly context: Context,
    private readonly repository: Repository,
    private readonly options: DeployOptions,
  ) {
    capForTags(repository.replica, true);
    this.group = new ConsensusClient(context, repository);
  }

  async check(order: LocalOrder): Promise<void> {
    const { replica } = this.repository;
    const under = pathsOf(order);
    if (under.length > 0) {
      const keeps = keptFolders(replica, this.planner().releases, order);
      await this.requireCommitted(under, keeps);
      requireNoConflict(replica, under, keeps, NOTHING_CHANGED);
    }
    // Otherwise a locked key would pass for servers that can't be asked.
    await this.repository.signer();
    if (this.options.waitMs > 0) await this.requireServers();
  }

  async takeTurn(): Promise<DeployTurn> {
    const { token, timeoutMs } = this.options;
    return (this.turn = await takeTurnInCopy(this.group, token, timeoutMs));
  }

  /** Goes on under the turn that another route has taken. */
  async takeOver(turn: DeployTurn): Promise<void> {
    this.turn = turn;
    // A cancelled job must still get the moves that it is to take back.
    await this.catchUp(this.context, 'all');
  }

  survey: DeployRoute['survey'] = async (known, fetches) => {
    if (fetches !== 'nothing') await this.catchUp(this.stoppable, fetches);
    return surveyTags(this.planner(), known);
  };

  async prepare(order: LocalOrder, listener: ReleaseListener): Promise<PreparedRelease> {
    const { own, replica } = this.repository;
    const planner = this.planner();
    const planning = planRelease(planner, order);
    for (let moment: StoredMoment | undefined; ;) {
      // Under the lock, since another process may be receiving commits.
      const next = await own
        .transact(async () => (await replica.flush(null), planning.next(moment)))
        .finally(() => listener.print(planner.notes.splice(0)));
      if (next.done === true) return { moves: next.value, findings: planner.findings };
      moment = await this.take(next.value, listener);
    }
  }

  planReturn(order: ReturnOrder): Promise<ReturnPlan | null> {
    return Promise.try(() => planReturn(this.planner(), order));
  }

  async returnFolder(
    folder: FolderReturn,
    own: Build | null,
    print: NotePrinter,
  ): Promise<boolean> {
    const change = planFolderReturn(this.planner(), folder, own?.files ?? new Map());
    await this.commit(change, print);
    return change.paths.length > 0;
  }

  async move({ tag: name, state, message }: PlannedMove): Promise<string> {
    const request = { name, state, message, force: true, strong: true, expected: undefined };
    const claim = { token: this.turn.token, timeout: this.options.timeoutMs };
    return (await moveTag(this.context, this.repository, { ...request, ...claim })).commit;
  }

  waitForServers(wait: ServerWait): Promise<WaitResult> {
    return waitInCopy(this.stoppable, this.repository, wait);
  }

  private get stoppable(): Context {
    return { ...this.context, interruption: this.turn.stoppable.interruption };
  }

  private planner(): Planner {
    return new Planner(this.repository.replica, this.options);
  }

  private async catchUp(context: Context, fetches: 'all' | 'moves'): Promise<void> {
    const { group, repository } = this;
    const { timeoutMs } = this.options;
    const getCommits = async (): Promise<void> => {
      for (const line of await catchUpFully(context, repository, timeoutMs))
        await notice(context, line);
    };
    if (fetches === 'moves') return getCommits();
    await fetchingAllReports(repository, getCommits);
    await group.refresh(timeoutMs);
    await group.updateFiles();
    await repository.flush();
  }

  private async take(next: PlanStep, listener: ReleaseListener): Promise<StoredMoment | undefined> {
    if (next.step === 'interim') return this.commitInterim(next.change);
    if (next.step === 'build') await this.commitBuild(next.change, listener.print);
    else if (next.step === 'checked') listener.checked(next.keeps);
    else if (next.step === 'committed') await this.requireCommitted(next.under, next.keeps);
    else await fetchBlobsOrThrow(this.context, this.repository, next.blobs);
    return undefined;
  }

  /** Throws `conflict`. */
  private async requireCommitted(
    under: readonly string[],
    keeps: readonly string[],
  ): Promise<void> {
    const { own } = this.repository;
    const { changes } = own instanceof FilelessCopy ? { changes: [] } : await own.status();
    const paths = changes.flatMap(({ path, from = path }) =>
      [path, from].some((each) => isReleased(each, under, keeps)) ? path : [],
    );
    if (paths.length === 0) return;
    throw new WnError('conflict', `this copy has uncommitted changes: ${firstFew(paths, 3)}`, {
      safe: NOTHING_CHANGED,
      hint: say`run ${wn('commit')}, or add the paths to .wnignore`,
    });
  }

  /** Throws `condition_not_met`. A release that no server can confirm would only run out of time. */
  private async requireServers(): Promise<void> {
    const { context, repository, options } = this;
    const { replica } = repository;
    const { tags, maxLagMs, timeoutMs } = options;
    const wait = { name: tags[0]!, commit: null, waitMs: 0, maxLagMs, timeoutMs };
    const { obstacle } = await waitInCopy(context, repository, wait);
    // If the anchors are away, a release without a wait wouldn't work either.
    if (obstacle !== undefined) await this.group.refresh(timeoutMs);
    const reports = await reportStoreOf(replica).all();
    const lonely = options.tags.find((tag) => serversOfTag(replica, reports, tag).length === 0);
    if (obstacle === undefined && lonely === undefined) return;
    const message =
      obstacle === undefined
        ? `no server has reported that it follows ${lonely}`
        : say`there is no way to know whether the servers have a release: ${obstacle}`;
    throw new WnError('condition_not_met', message, {
      safe: NOTHING_CHANGED,
      hint: 'to release without waiting for servers, add --wait 0',
    });
  }

  /** An earlier job may have committed a file, and have died before it had sent the content. */
  private async commitBuild(change: FolderChange, print: NotePrinter): Promise<void> {
    const { replica, own } = this.repository;
    const written = new Set(change.paths);
    const lacking = [...change.wanted.keys()].filter((path) => {
      const blob = written.has(path) ? null : blobAt(replica, path);
      return blob !== null && !replica.view.holdsBlob(blob);
    });
    if (lacking.length > 0) await storeBodies(own, change.wanted, lacking);
    await this.commit(change, print);
  }

  private async commit(change: FolderChange, print: NotePrinter): Promise<void> {
    const { wanted, paths, message } = change;
    if (paths.length === 0) return print(notesOfChange(change));
    const { materialised } = await commitExactFiles(await this.workCopy(), wanted, paths, message);
    await this.handIn();
    const unwritten = (materialised?.unwritten ?? []).map((skipped) => ({
      text: say`warning: in this copy, ${unwrittenText(skipped)}`,
      isWarning: true,
    }));
    await print([...notesOfChange(change), ...unwritten]);
  }

  /** Returns the moment between the two commits. */
  private async commitInterim({ wanted, present, message }: InterimChange): Promise<StoredMoment> {
    const [{ replica }, work] = [this.repository, await this.workCopy()];
    // One lock, so that no received edit comes in between.
    const moment = await replica.transact(async () => {
      await replica.flush(null);
      const own = present(openState(replica, describePresent(replica)));
      const paths = differingPaths(own, wanted);
      if (paths.length > 0) await commitExactFiles(work, wanted, paths, message, 'forTag');
      await replica.flush(null);
      const between = describePresent(replica);
      if (paths.length > 0) await commitExactFiles(work, own, paths, RESTORING_MESSAGE, 'afterTag');
      return between;
    }, work.lockTimeoutMs);
    await this.handIn();
    return moment;
  }

  private workCopy(): Promise<WorkCopy> {
    const claim = { token: this.turn.token, timeout: this.options.timeoutMs };
    this.turn.requireClaim();
    return workCopyAfterClaimCheck(this.context, this.repository, claim, this.group);
  }

  /** Sends this copy's commits to the voters, so that the next job gets them even if this one dies. */
  private async handIn(): Promise<void> {
    const { group, repository } = this;
    const [{ token }, { timeoutMs }] = [this.turn, this.options];
    await repository.flush();
    const node = await requireOwnClaimedNode(group, token, timeoutMs);
    const { leaseMs } = claimOn(repository.replica, node)!;
    await renewClaim(group, token, { leaseMs, timeoutMs, handsIn: true });
  }
}
