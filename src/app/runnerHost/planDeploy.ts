/** Plans a job's `wn deploy` on an anchor, with the planner that a copy uses. Only reads. */
import { hasReason, rethrowIfBug, WnError } from '../../core/errors.js';
import type { CommitId, DeviceId } from '../../core/model/ids.js';
import { printText, type Invocation } from '../../core/phrase.js';
import type { Value } from '../../crdt/value.js';
import { currentStateOf, momentOfCommit } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { describeMoment, type StoredMoment, describePresent } from '../../repo/tags/api.js';
import type { HeldReport } from '../../sync/reports/store.js';
import { differingPaths, type ExactFiles } from '../../tree/commit/exactFiles.js';
import { CLAIM_AGAIN } from '../group/requests/refusals.js';
import { serversOfTag } from '../delivery/rollout.js';
import type { ReleaseOrder } from '../deploy/content.js';
import { claimedFormerLock, isOwnLock, lockNodeOf, waitingText } from '../deploy/lockFile.js';
import { planRelease } from '../deploy/planMoves.js';
import { notesOfChange, Planner, type FolderChange } from '../deploy/planner.js';
import { isProvenRelease, isProvenReturn } from '../deploy/provenMoves.js';
import { moveOfCommit, planFolderReturn } from '../deploy/returns.js';
import { planReturn } from '../deploy/route.js';
import { nodeOfToken } from '../group/requests/claimsHere.js';
import type { RunnerAnswer, RunnerQuestion } from './calls.js';
import { NEEDS_COPY_REASON, onlyInCopy, type PlannedCommit, type RunOfJob } from './deployCalls.js';
import { EvidenceCollector, type OpenEvidence } from './deployEvidence.js';
import { roomBytesOf } from './takeBuild.js';

/** Plans the ops in the job's next commit. */
export type CommitPlanner = (
  change: Pick<FolderChange, 'wanted' | 'paths'>,
  bodies: ReadonlyMap<string, Value | undefined>,
  hasWholePast: boolean,
) => Pick<PlannedCommit, 'place' | 'groups'>;

const UNPROVEN = 'the job couldn’t check the new state against signed moves';

export class DeployPlanner {
  private readonly planner: Planner;
  private readonly shown: EvidenceCollector;
  /** The evidence in the answer. It still lacks its receipts. */
  evidence: OpenEvidence = { moves: [], listings: [] };

  constructor(
    private readonly replica: Replica,
    private readonly job: RunOfJob,
    private readonly planCommit: CommitPlanner,
  ) {
    this.planner = new Planner(replica, job);
    this.shown = new EvidenceCollector(this.planner);
  }

  /** Throws `fenced`. */
  turn(
    device: DeviceId,
    token: number | null,
    reports: readonly HeldReport[],
  ): RunnerAnswer<'planTurn'> {
    const { replica, job } = this;
    const [claimed, lock] = [
      token === null ? null : nodeOfToken(replica, token),
      lockNodeOf(replica),
    ];
    if (token !== null && claimed === null) {
      const message = `the claim with token ${token} is over`;
      throw new WnError('fenced', message, { hint: CLAIM_AGAIN, details: { token } });
    }
    return {
      isOwn: claimed !== null && isOwnLock(replica, claimed, device),
      hasLockFile: lock !== undefined && claimedFormerLock(replica) === undefined,
      waiting: lock === undefined ? null : waitingText(replica, lock),
      hasServers: job.tags.every((tag) => serversOfTag(replica, reports, tag).length > 0),
    };
  }

  release(question: RunnerQuestion<'planRelease'>): RunnerAnswer<'planRelease'> {
    const { replica, planner, shown, job } = this;
    if (planner.releases.lastGood() === null) throw onlyInCopy('this is the first release');
    const order = orderOf(question);
    const planning = planRelease(planner, order);
    const interims = [...question.interims];
    let keeps: readonly string[] = [];
    const answer = (next: RunnerAnswer<'planRelease'>['next']): RunnerAnswer<'planRelease'> => ({
      ...{ notes: planner.notes, keeps, next },
    });
    for (let moment: StoredMoment | undefined; ;) {
      const { done, value: next } = planning.next(moment);
      if (done === true) {
        for (const move of next) shown.showSourcesOf(move);
        if (!isProvenRelease(next, job, order, shown)) throw onlyInCopy(UNPROVEN);
        const evidence = (this.evidence = shown.collect());
        return answer({ step: 'moves', moves: next, findings: planner.findings, evidence });
      }
      if (next.step === 'checked') ({ keeps } = next);
      else if (next.step === 'fetch') throw onlyInCopy('the release merges files');
      else if (next.step === 'build' && !question.isCommitted) {
        const commit = this.commitOf(next.change, order.build!.files);
        return answer({
          step: 'build',
          commit,
          notes: notesOfChange(next.change),
          roomBytes: roomBytesOf(replica),
        });
      } else if (next.step === 'interim') {
        const { wanted, present, message } = next.change;
        const own = present(currentStateOf(replica));
        const paths = differingPaths(own, wanted);
        if (paths.some((path) => own.has(path)))
          throw onlyInCopy('the workspace has another build’s assets');
        if (paths.length > 0 && interims.length === 0) {
          for (const tag of job.tags) shown.showNewest(tag);
          const commit = this.commitOf({ wanted, paths, message }, new Map(), true)!;
          return answer({ step: 'interim', commit });
        }
        moment = paths.length === 0 ? describePresent(replica) : this.momentAt(interims.shift()!);
      }
    }
  }

  return({ order }: RunnerQuestion<'planReturn'>): RunnerAnswer<'planReturn'> {
    const { planner, shown, job } = this;
    const plan = planReturn(planner, order);
    if (plan === null) return null;
    const undone = order.reason === 'undo' ? order.name : undefined;
    for (const move of plan.moves) shown.showSourcesOf(move);
    if (!plan.moves.every((move) => isProvenReturn(move, job, undone, shown)))
      throw onlyInCopy(UNPROVEN);
    return { ...plan, evidence: (this.evidence = shown.collect()) };
  }

  folder({ folder, own }: RunnerQuestion<'planFolderReturn'>): RunnerAnswer<'planFolderReturn'> {
    const change = planFolderReturn(this.planner, folder, own);
    this.shown.show(moveOfCommit(this.replica, folder.good).ref);
    return { commit: this.commitOf(change, new Map()), notes: notesOfChange(change) };
  }

  /** Words a refusal as the job would, and adds what the plan has said until then. */
  refusal(thrown: unknown): WnError {
    const error = rethrowIfBug(thrown);
    if (hasReason(error, NEEDS_COPY_REASON)) return error;
    const { directory, ticket, as } = this.job;
    let repeatsLine = false;
    const invocation: Invocation = {
      ...{ command: 'deploy', directory: directory ?? undefined },
      flags: { ticket: ticket ?? undefined, as: as ?? undefined },
      typedLine: () => ((repeatsLine = true), { parts: [], trailing: [] }),
    };
    const { message, hint } = error.wording;
    const worded = new WnError(error.code, printText(message, invocation), {
      hint: hint && printText(hint, invocation),
      details: { ...error.details, notes: this.planner.notes },
    });
    // The job keeps its command line to itself, since `--test` may have a password.
    return repeatsLine ? onlyInCopy('the hint repeats the command line') : worded;
  }

  /** Each content is a file of the job's listing `own`, or one of a shown move. */
  private commitOf(
    change: Pick<FolderChange, 'wanted' | 'paths' | 'message'>,
    own: ExactFiles,
    hasWholePast = false,
  ): PlannedCommit | null {
    const { shown } = this;
    const { wanted, paths, message } = change;
    if (paths.length === 0) return null;
    const positions = new Map(own.keys().map((path, at) => [path, at]));
    const bodyOf = (path: string): Value | undefined => {
      const file = wanted.get(path);
      if (file === undefined || file.type === 'folder') return undefined;
      const isSigned = (): boolean =>
        shown.moves.some(({ state }) => shown.listingOf(state.id)?.get(path)?.hash === file.hash);
      const body = positions.get(path) ?? (isSigned() ? file.storedBody?.() : undefined);
      if (body === undefined) throw onlyInCopy(`${path} must be stored again`);
      return body;
    };
    const bodies = new Map(paths.map((path) => [path, bodyOf(path)]));
    const evidence = (this.evidence = shown.collect());
    return { ...this.planCommit(change, bodies, hasWholePast), message, evidence };
  }

  private momentAt(commit: CommitId): StoredMoment {
    const { replica } = this;
    const ref = replica.history.find(commit);
    if (ref === null) throw new WnError('unreachable', 'the job’s commit hasn’t arrived here');
    return describeMoment(replica, momentOfCommit(replica, ref));
  }
}

function orderOf({ build, ...order }: RunnerQuestion<'planRelease'>): ReleaseOrder {
  const outline = build && {
    ...{ source: build, files: build.files, rulesIgnoreCase: () => build.ignoresCase },
    rulesAt: (path: string) => build.rules.find((each) => each.path === path)?.text ?? '',
  };
  return { ...order, with: [], build: outline };
}
