/** Deploys without a copy. An anchor plans each write, and the job checks it and signs. */
import { hasReason, WnError, hasCode, withHint, safeAndNext } from '../../core/errors.js';
import { CBOR_BYTES_MAX } from '../../core/limits.js';
import { type CommitId, showId } from '../../core/model/ids.js';
import { markedSalt } from '../../core/model/saltMarks.js';
import type { Value } from '../../crdt/value.js';
import { Draft } from '../../repo/draft.js';
import type { ReleaseMark } from '../../tree/commit/exactFiles.js';
import { LOCK_FILE, recordInMessage } from '../../tree/follow/moveRecord.js';
import { baseName } from '../../tree/paths/names.js';
import { WN_IGNORE } from '../../tree/scan/ruleFiles.js';
import type { ServerWait, WaitResult } from '../delivery/verdict.js';
import type { Build } from '../deploy/build.js';
import {
  RESTORING_MESSAGE,
  type DeployFindings,
  type DeployNote,
  type PlannedMove,
} from '../deploy/planner.js';
import { isProvenRelease, isProvenReturn, type MoveEvidence } from '../deploy/provenMoves.js';
import type { FolderReturn, ReturnPlan } from '../deploy/returns.js';
import type {
  DeployOptions,
  DeployRoute,
  LocalOrder,
  NotePrinter,
  PreparedRelease,
  ReleaseListener,
  ReturnOrder,
} from '../deploy/route.js';
import { DeployTurn, TURN_TERMS } from '../deploy/turn.js';
import {
  UNKNOWN_CALL_TEXT,
  type RunnerAnswer,
  type RunnerCall,
  type RunnerQuestion,
} from '../runnerHost/calls.js';
import {
  NEEDS_COPY_REASON,
  onlyInCopy,
  type PlannedCommit,
  type SentEvidence,
  type RunOfJob,
} from '../runnerHost/deployCalls.js';
import { notice, warnEvenIfQuiet, type Context } from '../workspace/context.js';
import { invocationOf } from '../workspace/invocation.js';
import { AnchorAccess, NeedsCopy } from './anchorAccess.js';
import { BuildContents } from './buildContents.js';
import { wrongPlan } from './checkPlans.js';
import type { Runner } from './identity.js';
import { fillAsPlanned } from './plannedCommits.js';
import { verifyEvidence } from './signedMoves.js';
import { waitAtAnchors } from './waitAtAnchors.js';
import { isRefusedForRoom } from '../../core/model/room.js';

/** A commit that the job has checked, and not yet signed. */
interface CheckedCommit extends Pick<PlannedCommit, 'place'> {
  readonly drafts: readonly Draft[];
}

/** A listing, and the commit that changes all its files, must each fit into one call. */
const BUILD_FILES_MAX = 20_000;
const CALL_BYTES_MAX = CBOR_BYTES_MAX / 2;

const UPLOAD_TRIES_MAX = 3;

/** Each method throws `NeedsCopy` if only a copy can do its work. */
export class DeployAtAnchors implements DeployRoute {
  private readonly access: AnchorAccess;
  /** A connection takes one call at a time, and renewals must not wait for an upload. */
  private readonly leases: AnchorAccess;
  private readonly job: RunOfJob;
  private turn!: DeployTurn;
  /** The entry that last decided each tag, as an anchor says, and as evidence has proven. */
  private readonly surveyedAt = new Map<string, number>();
  private readonly provenAt = new Map<string, number>();

  constructor(
    private readonly context: Context,
    private readonly runner: Runner,
    private readonly options: DeployOptions,
  ) {
    this.access = new AnchorAccess(context, runner);
    this.leases = new AnchorAccess(context, runner);
    const { directory = null, flags: { ticket = null, as = null } = {} } = invocationOf(context);
    this.job = { run: options.run, tags: options.tags, directory, ticket, as };
  }

  async check({ build, with: paths }: LocalOrder): Promise<void> {
    if (paths.length > 0) throw new NeedsCopy('a job can’t check the files of --with');
    const files = [...(build?.files.keys() ?? [])];
    if (files.length > BUILD_FILES_MAX || Buffer.byteLength(files.join()) > CALL_BYTES_MAX)
      throw new NeedsCopy('the build has too many files for one call');
    const { hasServers } = await this.planTurn(this.options.token);
    // One anchor may lack reports that another one has.
    if (this.options.waitMs > 0 && !hasServers) throw new NeedsCopy('a tag has no server');
  }

  async takeTurn(): Promise<DeployTurn> {
    const { context, access, leases } = this;
    const { token: given, timeoutMs } = this.options;
    const { isOwn, hasLockFile, waiting } = await this.planTurn(given);
    if (isOwn && given !== undefined) return (this.turn = new DeployTurn(context, given));
    if (!hasLockFile) throw new NeedsCopy(`${LOCK_FILE} is missing or has moved`);
    if (waiting !== null) await warnEvenIfQuiet(context, waiting);
    const warn = notice.bind(null, context);
    const held = await access.claim(LOCK_FILE, { ...TURN_TERMS, timeoutMs, warn });
    const { token } = held.claimed;
    const turn = (this.turn = new DeployTurn(context, token));
    const kept = {
      async renew(limitMs: number) {
        const sinceMs = context.clock.monotonicMs();
        await leases.renew(token, { ...TURN_TERMS, timeoutMs: limitMs });
        return sinceMs;
      },
      giveUp: async (limitMs: number) => void (await access.release(token, limitMs)),
      wasEndedHere: () => Promise.resolve(false),
    };
    turn.keep(kept, { ...held, timeoutMs });
    try {
      // During the wait, the given claim may have ended, and the file may have moved.
      if ((await this.planTurn(given)).hasLockFile) return turn;
      throw new NeedsCopy(`${LOCK_FILE} has moved`);
    } catch (error) {
      await turn.end();
      throw error;
    }
  }

  survey: DeployRoute['survey'] = async (known, fetches) => {
    const tags = await this.call('surveyTags', {
      ...this.job,
      known,
      gathers: fetches !== 'nothing',
    });
    for (const { name, decidedAt } of tags) this.surveyedAt.set(name, decidedAt);
    return tags;
  };

  async prepare(order: LocalOrder, listener: ReleaseListener): Promise<PreparedRelease> {
    const { build } = order;
    const contents = build && new BuildContents(build);
    const paths = [...(build?.files ?? [])].map(([path, { type }]) => type !== 'folder' && path);
    const ownBody = (at: number): Value | undefined =>
      paths[at] ? contents!.bodyAt(paths[at]) : undefined;
    const asked = { ...this.job, ...order, build: build && outlineOf(build) };
    const interims: CommitId[] = [];
    for (let isCommitted = false; ;) {
      const read = ({ next, ...plan }: RunnerAnswer<'planRelease'>) => {
        if (next.step === 'moves') {
          const evidence = this.verified(next.evidence);
          if (!isProvenRelease(next.moves, this.options, order, evidence)) throw wrongPlan();
          this.noteDecisions(next.moves, evidence);
          return { ...plan, next, commit: null };
        }
        const interimsMax = this.options.tags.length * (build ? order.assets.length : Infinity);
        if (next.step === 'build' ? isCommitted || !build : interims.length >= interimsMax)
          throw wrongPlan();
        const mark = next.step === 'build' ? 'release' : 'forTag';
        return { ...plan, next, commit: next.commit && this.checked(next.commit, mark, ownBody) };
      };
      const question = { ...asked, isCommitted, interims };
      const { notes, keeps, next, commit } = await this.call('planRelease', question, read).catch(
        (error: unknown) => throwRefusal(error, listener.print),
      );
      await listener.print(notes);
      if (next.step === 'build' && contents!.cutBytes > next.roomBytes)
        await this.call('checkRoom', contents!.sizes()).catch(throwBeforeChange);
      listener.checked(keeps);
      if (next.step === 'moves')
        return { moves: next.moves, findings: next.findings as DeployFindings };
      const made = commit && (await this.commit(commit));
      if (next.step === 'interim') interims.push(made!);
      else {
        isCommitted = true;
        await this.upload(build!.source.folder, keeps, contents!);
        await listener.print(next.notes);
      }
      this.turn.requireGoingOn();
    }
  }

  planReturn(order: ReturnOrder): Promise<ReturnPlan | null> {
    const undone = order.reason === 'undo' ? order.name : undefined;
    const read = (plan: RunnerAnswer<'planReturn'>): ReturnPlan | null => {
      if (plan === null && order.reason === 'failure') return null;
      const evidence = this.verified(plan?.evidence ?? { moves: [], listings: [] });
      const tags = String(plan?.moves.map(({ tag }) => tag));
      if (plan === null || (order.reason === 'failure' && tags !== String(order.moved)))
        throw wrongPlan();
      if (!plan.moves.every((move) => isProvenReturn(move, this.options, undone, evidence)))
        throw wrongPlan();
      this.noteDecisions(plan.moves, evidence);
      return { ...plan, findings: plan.findings as DeployFindings };
    };
    return this.call('planReturn', { ...this.job, order }, read).catch((error: unknown) =>
      throwRefusal(error, () => Promise.resolve()),
    );
  }

  async returnFolder(
    folder: FolderReturn,
    own: Build | null,
    print: NotePrinter,
  ): Promise<boolean> {
    const question = { ...this.job, folder, own: own?.files ?? new Map() };
    const { commit, notes } = await this.call('planFolderReturn', question, (plan) => ({
      ...plan,
      commit: plan.commit && this.checked(plan.commit, 'release', () => undefined),
    })).catch((error: unknown) => throwRefusal(error, print));
    if (commit !== null) await this.commit(commit);
    await print(notes);
    return commit !== null;
  }

  async move(move: PlannedMove): Promise<string> {
    const { tag } = move;
    const after = this.provenAt.get(tag) ?? this.surveyedAt.get(tag) ?? 0;
    const commit = await this.access.moveUnderClaim(
      move,
      after,
      this.turn.token,
      this.options.timeoutMs,
    );
    this.provenAt.delete(tag);
    return showId(commit);
  }

  waitForServers(wait: ServerWait): Promise<WaitResult> {
    if (wait.waitMs === 0) return Promise.resolve({ answer: null });
    return waitAtAnchors(this.turn.stoppable, this.access.anchors, wait).catch(throwIfForCopy);
  }

  async close(): Promise<void> {
    await Promise.all([this.access.close(), this.leases.close()]);
  }

  private planTurn(token: number | undefined): Promise<RunnerAnswer<'planTurn'>> {
    return this.call('planTurn', { ...this.job, token: token ?? null });
  }

  private async call<Call extends RunnerCall, Result = RunnerAnswer<Call>>(
    call: Call,
    question: RunnerQuestion<Call>,
    read?: (answer: RunnerAnswer<Call>) => Result,
  ): Promise<Result> {
    const [{ access }, { timeoutMs }] = [this, this.options];
    await access.reach(true, timeoutMs).catch(throwAsUnreachable);
    return access.anchors
      .call(call, question, { timeoutMs }, read)
      .catch(throwIfForCopy)
      .catch(throwIfNoRoom);
  }

  private verified(sent: SentEvidence): MoveEvidence {
    const evidence = verifyEvidence(this.runner, sent);
    if (evidence !== null) return evidence;
    throw onlyInCopy('the ticket doesn’t prove the right of an earlier move');
  }

  /** A new state was checked against a tag's newest move. So it counts only if that move is still the newest. */
  private noteDecisions(planned: readonly PlannedMove[], { moves }: MoveEvidence): void {
    this.provenAt.clear();
    for (const move of planned) {
      const newest = moves.find(({ tag, decidedAt }) => tag === move.tag && decidedAt !== null);
      if (recordInMessage(move.message)?.step === 'release')
        this.provenAt.set(move.tag, newest?.decidedAt ?? 0);
    }
  }

  private checked(
    planned: PlannedCommit,
    mark: ReleaseMark,
    ownBody: (position: number) => Value | undefined,
  ): CheckedCommit {
    const device = this.runner.signer.publicKey;
    const newDraft = (message: string, itsMark: ReleaseMark): Draft => {
      const draft = new Draft(device, this.context.rng, message);
      draft.beginSaltWith(markedSalt(itsMark));
      return draft;
    };
    const [{ place }, draft] = [planned, newDraft(planned.message, mark)];
    const created = fillAsPlanned(draft, device, planned, this.verified(planned.evidence), ownBody);
    const size = draft
      .commits()
      .flat()
      .reduce((sum, { bytes }) => sum + bytes.byteLength, 0);
    if (size > CALL_BYTES_MAX) throw onlyInCopy('the commit is too large for one call');
    if (mark !== 'forTag') return { place, drafts: [draft] };
    const restoring = newDraft(RESTORING_MESSAGE, 'afterTag');
    for (const node of created.toReversed()) restoring.add({ op: 'delete', node });
    return { place, drafts: [draft, restoring] };
  }

  /** Returns the commit of the first draft. */
  private commit({ place, drafts }: CheckedCommit): Promise<CommitId> {
    this.turn.requireClaim();
    return this.access.commitUnderClaim(place, drafts, this.turn.token, this.options.timeoutMs);
  }

  /** Resolves once a majority of the anchors has the folder's contents. */
  private async upload(
    folder: string,
    keeps: readonly string[],
    contents: BuildContents,
  ): Promise<void> {
    let wanted = await this.call('putChunks', { folder, keeps, chunks: [] });
    for (const sent = new Map<string, number>(); wanted.length > 0;) {
      if (!contents.hasAll(wanted)) throw new NeedsCopy(`${folder} has a file of somebody else`);
      // After a change of anchor, a chunk may be wanted again.
      const tries = (sent.get(wanted[0]!) ?? 0) + 1;
      if (tries > UPLOAD_TRIES_MAX) throw new NeedsCopy('the anchors don’t keep a chunk');
      sent.set(wanted[0]!, tries);
      for (const chunks of contents.batchesOf(wanted)) {
        this.turn.requireGoingOn();
        wanted = await this.call('putChunks', { folder, keeps, chunks });
      }
    }
  }
}

function outlineOf(build: Build): NonNullable<RunnerQuestion<'planRelease'>['build']> {
  const { files, source } = build;
  const rules = [...files]
    .filter(([path, { type }]) => type === 'file' && baseName(path) === WN_IGNORE)
    .map(([path]) => ({ path, text: build.rulesAt(path) }));
  return { ...source, files, rules, ignoresCase: build.rulesIgnoreCase() };
}

/** For `wn deploy`, `no_quorum` means that a tag may have moved. */
function throwAsUnreachable(error: unknown): never {
  if (!hasCode(error, 'no_quorum')) throw error;
  const { message, hint } = error.wording;
  throw new WnError('unreachable', message, { hint, cause: error.cause });
}

function throwIfForCopy(error: unknown): never {
  if (!(error instanceof WnError)) throw error;
  const isForCopy = hasReason(error, NEEDS_COPY_REASON) || error.message === UNKNOWN_CALL_TEXT;
  throw isForCopy ? new NeedsCopy(error.message) : error;
}

/** An anchor without room sends the job on to the next one. So the last such answer says why none is left. */
function throwIfNoRoom(error: unknown): never {
  const cause = hasCode(error, 'no_quorum') ? error.cause : null;
  if (!(cause instanceof WnError) || !isRefusedForRoom(cause)) throw error;
  throw new WnError('disk_full', cause.message, { hint: cause.hint, details: cause.details });
}

function throwBeforeChange(error: unknown): never {
  if (!hasCode(error, 'disk_full')) throw error;
  throw withHint(error, safeAndNext('nothing was changed', error.hint));
}

/** First prints what the anchor had to say before it refused. */
async function throwRefusal(error: unknown, print: NotePrinter): Promise<never> {
  if (!(error instanceof WnError) || !('notes' in error.details)) throw error;
  const { notes, ...details } = error.details;
  await print(notes as readonly DeployNote[]);
  throw new WnError(error.code, error.wording.message, { hint: error.wording.hint, details });
}
