/** Answers the calls of one job without a copy, for an anchor, `wn serve` and `wn up` alike. */
import type { CallOptions, Decider } from '../../consensus/driver/decider.js';
import { unknownOutcomeError } from '../../consensus/driver/waiters.js';
import { STRONG_RPC_IDLE_MS, STRONG_RPC_TIMEOUT_MS_MAX } from '../../consensus/limits.js';
import { encodeReceipt } from '../../consensus/receipts/receiptText.js';
import { decodeRequest, requestId } from '../../consensus/strong/request.js';
import type { Configuration } from '../../consensus/strong/types.js';
import type { Canonical } from '../../core/encoding/canonical.js';
import { WnError, rethrowIfBug, type ErrorCode } from '../../core/errors.js';
import { CBOR_BYTES_MAX } from '../../core/limits.js';
import { decodeGroup } from '../../core/model/commit.js';
import { decodePayload } from '../../core/model/frame.js';
import { logId, type DeviceId } from '../../core/model/ids.js';
import type { SecureChannel } from '../../core/ports.js';
import { sleep, every } from '../../core/retry.js';
import type { Replica } from '../../repo/replica.js';
import { denied } from '../../repo/rights/api.js';
import { movesOfTag } from '../../repo/tags/api.js';
import { notAdmittedError } from '../../sync/session/hello.js';
import type { CommitRun, IngestResult, Chunk } from '../../sync/session/store.js';
import type { SharedReplica } from '../../sync/shared.js';
import { filesBoundBy } from '../../tree/commit/boundFiles.js';
import { claimedByOthers } from '../../tree/commit/claimedFiles.js';
import { existsAlreadyError } from '../../tree/commit/edit.js';
import { parseAssignment } from '../../tree/fields/assignments.js';
import { committedSchema } from '../../tree/fields/committedSchema.js';
import { conflictsOfClaim } from '../claims/claimConflicts.js';
import { GATEWAY_HOPS_MAX } from '../group/gateway.js';
import { claimOn, tokenOfEntry } from '../group/requests/claimsHere.js';
import { effectsOrThrow } from '../group/requests/refusals.js';
import { NO_MAJORITY_TEXT, type VoterCommits } from '../group/voterCommits.js';
import { checkMove, needsGroup } from '../history/moveTag.js';
import { isDecidedByGroup } from '../history/tagOrder.js';
import { tagListing } from '../history/tagStates.js';
import {
  expectationHolds,
  failedExpectationText,
  withValueOfFailedField,
} from '../strong/expectations.js';
import { openLedger } from '../workspace/ledger.js';
import {
  decodeCall,
  encodeAnswer,
  encodeFailure,
  HOST_FACTS,
  type HostFacts,
  type RunnerAnswer,
  type RunnerCall,
  type RunnerQuestion,
} from './calls.js';
import type { RunnerLog, RunnerLogPool } from './logPool.js';
import { CallChannel } from './callChannel.js';
import { RunnerPlanner, type FieldsPlan, type PlannedPlace } from './planning.js';
import { nodeForRunner, showForRunner } from './reading.js';
import { requireOnlyFileAt } from './reservations.js';
import { stateForRunner, tagRequestForRunner } from './tags.js';
import { takesTurns, Turn, type TurnQueues } from './turns.js';
import { watchServers } from './watchServers.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import { refusalOfState, rolloutNow } from '../delivery/rollout.js';
import { shippedByMove } from '../history/unreleased.js';
import { FileCursor, type PathRead } from './fileCursor.js';
import { onlyInCopy, type RunOfJob } from './deployCalls.js';
import { addReceipts } from './deployEvidence.js';
import { DeployPlanner, type CommitPlanner } from './planDeploy.js';
import {
  acceptedAmong,
  chunksOfFolder,
  nextChunks,
  noRoomError,
  requireRoom,
} from './takeBuild.js';
import { Planner } from '../deploy/planner.js';
import { surveyTags } from '../deploy/route.js';
import { frontierNow } from '../../repo/history/api.js';
import { fillExactFiles } from '../../tree/commit/exactFiles.js';
import { isRefusedForRoom } from '../../core/model/room.js';

const POLL_MS = 5;
/** After these, as after missing content, another anchor may serve the job. */
const OWN_FAULTS: readonly ErrorCode[] = ['disk_full', 'damage', 'read_only'];

/** What a server supplies for one job's connection. */
export interface RunnerHost {
  readonly shared: SharedReplica;
  readonly device: DeviceId;
  readonly signal: AbortSignal;
  /** One for all connections of the server. */
  readonly logs: RunnerLogPool;
  /** Also for all connections: the new files that are being stored, as workspace and path. */
  readonly adding: Set<string>;
  readonly turns: TurnQueues;
  /** Asked for each call, because an anchor may begin or stop voting. */
  decider(): Promise<Decider>;
  /** Checks the job's right again, since it can end during a connection. */
  mayAsk(): Promise<boolean>;
  /** Applies the entries that a voter has decided but not yet folded. */
  applyEntries(): Promise<void>;
  ingest(runs: readonly CommitRun[]): Promise<IngestResult>;
  takeChunks(chunks: readonly Chunk[]): Promise<unknown>;
  /** Lends sync sessions with the voters, whether this host votes or not. */
  withVoters<T>(
    work: (voters: VoterCommits, configuration: Configuration) => Promise<T>,
  ): Promise<T>;
  /** True while ending the connection would interrupt nothing. */
  setIdle(isIdle: boolean): void;
}

/** Resolves when the connection ends. */
export async function answerRunner(host: RunnerHost, opened: SecureChannel): Promise<void> {
  const { clock } = host.shared.replica.ports;
  const channel = new CallChannel(opened, clock, CBOR_BYTES_MAX);
  let upcoming: Promise<Canonical> | null = null;
  const watchHangUp = (): AbortSignal => {
    const hungUp = new AbortController();
    (upcoming = channel.receive(STRONG_RPC_IDLE_MS)).catch(() => hungUp.abort());
    return hungUp.signal;
  };
  const session = new RunnerSession(host, watchHangUp, () => channel.keepAlive(STRONG_RPC_IDLE_MS));
  try {
    await channel.send(HOST_FACTS.encode(await session.facts()), STRONG_RPC_IDLE_MS);
    for (;;) {
      host.setIdle(true);
      const message = await (upcoming ?? channel.receive(STRONG_RPC_IDLE_MS));
      upcoming = null;
      host.setIdle(false);
      await channel.send(await session.answer(message), STRONG_RPC_IDLE_MS);
    }
  } catch (error) {
    if (rethrowIfBug(error).code !== 'unreachable') throw error;
  } finally {
    session.endTurn();
  }
}

type Handlers = {
  readonly [Call in RunnerCall]: (
    question: RunnerQuestion<Call>,
    limits: CallOptions,
  ) => Promise<RunnerAnswer<Call>>;
};

class RunnerSession implements Handlers {
  private readonly replica: Replica;
  private readonly planner: RunnerPlanner;
  /** The log that this job may write to, with the deps of its planned commit. */
  private log: (RunnerLog & { readonly newPath: string | null }) | null = null;
  /** The file that the job reads, so that the next piece needn't begin at its start. */
  private reading: FileCursor | null = null;
  private turn: Turn | null = null;
  /** What the last plan replaces, for the answer to its request. */
  private replaced: FieldsPlan['replaced'] = [];

  constructor(
    private readonly host: RunnerHost,
    /** Reads ahead, so that a long call notices when the job hangs up. */
    private readonly watchHangUp: () => AbortSignal,
    private readonly keepAlive: () => Promise<void>,
  ) {
    this.replica = host.shared.replica;
    this.planner = new RunnerPlanner(this.replica, host.device);
  }

  async facts(): Promise<HostFacts> {
    const { replica, host } = this;
    if (replica.genesis === null) throw new WnError('unreachable', 'the workspace isn’t here yet');
    const { voters, outgoing } = (await openLedger(replica)).state.configuration;
    const addresses = [...voters, ...outgoing].flatMap(({ address }) => address || []);
    return host.shared.read(() => ({
      voters: replica.strong.storage === null ? addresses : [],
      isAnchor: replica.ports.isBare === true,
      isCurrent: replica.strong.storage === null,
      isIntroduced: replica.authority.deviceOf(host.device).name !== null,
    }));
  }

  async answer(message: Canonical): Promise<Canonical> {
    this.turn?.noteCall();
    try {
      const { call, question, timeoutMs } = decodeCall(message);
      if (!(await this.host.mayAsk())) throw notAdmittedError();
      const limits = {
        timeoutMs: Math.min(timeoutMs, STRONG_RPC_TIMEOUT_MS_MAX),
        hops: GATEWAY_HOPS_MAX - 1,
      };
      const answer = await this[call](question as never, limits);
      this.turn?.expectCall();
      return encodeAnswer(call, answer);
    } catch (error) {
      this.endTurn();
      const failure = rethrowIfBug(error);
      const isOwnFault = OWN_FAULTS.includes(failure.code) || failure.details['missing'] === true;
      const { message: text, hint, details } = failure;
      const forNext = isRefusedForRoom(failure) ? { hint, details } : {};
      return encodeFailure(isOwnFault ? new WnError('unreachable', text, forNext) : failure);
    }
  }

  endTurn(): void {
    this.turn?.end();
    this.turn = null;
  }

  show: Handlers['show'] = (question, limits) => this.showAt({ ...question, at: null }, limits);
  read: Handlers['read'] = (question, limits) => this.readAt({ ...question, at: null }, limits);

  listTags: Handlers['listTags'] = async ({ name, strong }, limits) => {
    await this.beforeReading(strong, true, limits);
    const reports = name === null ? [] : await reportStoreOf(this.replica).all();
    return this.host.shared.read(() => ({
      ...tagListing(this.replica, name),
      ...(name !== null && rolloutNow(this.replica, reports, name)),
    }));
  };

  watchRelease: Handlers['watchRelease'] = (question, limits) =>
    this.watchServers({ ...question, needsEqualFiles: true }, limits);

  watchServers = async (
    { waitMs, ...question }: RunnerQuestion<'watchServers'> & { readonly needsEqualFiles?: true },
    limits: CallOptions,
  ): Promise<RunnerAnswer<'watchServers'>> => {
    const { host } = this;
    if (question.commit === null) await this.gather(limits);
    const signal = AbortSignal.any([host.signal, this.watchHangUp()]);
    host.setIdle(true);
    return watchServers(host.shared, question, Math.min(waitMs, STRONG_RPC_TIMEOUT_MS_MAX), signal);
  };

  planTag: Handlers['planTag'] = async (question, limits) => {
    const { host, replica } = this;
    await this.gather(limits);
    const isStrong = await host.shared.read(() => isDecidedByGroup(replica, question.name));
    if (question.strong || isStrong) await this.refresh(limits);
    const reports = await reportStoreOf(replica).all();
    return host.shared.read(async () => {
      const order = { ...question, token: undefined, timeout: limits.timeoutMs };
      const [seen] = movesOfTag(replica, order.name);
      const request = await tagRequestForRunner(replica, order);
      const isProposal = needsGroup(request, seen);
      const { unchanged, previous, after } = checkMove(replica, request, seen);
      if (unchanged !== null) return { notes: unchanged, move: null };
      const { place } = this.inOwnLog((log) => this.planner.commit(log, replica.root));
      const move = { place, state: request.state, previous, after: isProposal ? after : null };
      const { state } = request;
      return { notes: state && refusalOfState(replica, reports, order.name, state.id), move };
    });
  };

  shippedByMove: Handlers['shippedByMove'] = ({ name, state }) =>
    this.host.shared.read(() => shippedByMove(this.replica, name, state));

  planDecision: Handlers['planDecision'] = async (question, limits) => {
    const ledger = await this.refresh(limits);
    return this.host.shared.read(() => this.planner.decision(ledger, question));
  };

  planFields: Handlers['planFields'] = async (question, limits) => {
    const ledger = await (takesTurns(question.assignments.map(parseAssignment))
      ? this.refreshInTurn(`file ${question.path}`, limits)
      : this.refresh(limits));
    const plan = await this.host.shared.read(() => this.planner.fields(ledger, question));
    if (plan === null) this.endTurn();
    this.replaced = plan?.replaced ?? [];
    return plan;
  };

  planClaim: Handlers['planClaim'] = async (question, limits) => {
    const ledger = await this.refresh(limits);
    return this.host.shared.read(() => this.planner.claim(ledger, question));
  };

  planLease: Handlers['planLease'] = async (question, limits) => {
    const ledger = await this.refresh(limits);
    return this.host.shared.read(() => this.planner.lease(ledger, question));
  };

  submit: Handlers['submit'] = async ({ signed, about }, limits) => {
    const { host, replica } = this;
    const decider = await host.decider();
    const last = await decider.submit([signed], limits);
    try {
      // Makes a voter write the entries that it has decided.
      await decider.records(last, limits);
      const ledger = await this.untilApplied(last, limits);
      this.endTurn();
      const index = ledger.find(requestId(signed.bytes));
      const settled = index === null ? null : ledger.settled(index);
      if (settled === null) throw new WnError('failed', 'the ledger lacks the answer');
      const receipt = encodeReceipt(await ledger.receipt(settled.index));
      return await host.shared.read(() => {
        const answer = { receipt, token: null, notes: {}, refusal: null, failed: [] };
        try {
          const subject = failedExpectationText(replica, signed, settled) ?? about;
          const effects = effectsOrThrow(replica, settled, subject);
          const nodes = effects.flatMap((one) => (one.effect === 'set' ? one.node : []));
          const files = { replica, schemaInForce: () => committedSchema(replica) };
          const made = effects.find((one) => one.effect === 'claimed' && one.renewal === 0);
          const notes = {
            bound: filesBoundBy(files, settled.index, nodes),
            replaced: this.replaced,
            claimed: claimedByOthers(this.planner.replica, nodes),
            ...(made?.effect === 'claimed' && {
              conflicts: conflictsOfClaim(replica, ledger, made.node),
            }),
          };
          return { ...answer, notes, token: tokenOfEntry(replica, settled.index) };
        } catch (error) {
          const { expects } = decodeRequest(signed.bytes);
          const failed = expects.flatMap((one, at) => (expectationHolds(replica, one) ? [] : [at]));
          const refusal = withValueOfFailedField(replica, signed, rethrowIfBug(error));
          return { ...answer, refusal, failed };
        }
      });
    } catch (error) {
      throw unknownOutcomeError(rethrowIfBug(error));
    }
  };

  watchClaim: Handlers['watchClaim'] = async ({ path, after }, limits) => {
    const { host, replica } = this;
    if (after === null) await this.refresh(limits);
    else {
      host.setIdle(true);
      await (await host.decider()).waitForEntry(after, { ...limits, signal: host.signal });
    }
    return host.shared.read(() => ({
      holder: claimOn(replica, nodeForRunner(replica, path))?.entry ?? null,
      index: replica.strong.index,
    }));
  };

  queue: Handlers['queue'] = async ({ path, ...waiter }, limits) => {
    const { host, replica } = this;
    const node = await host.shared.read(() => nodeForRunner(replica, path));
    const signal = AbortSignal.any([host.signal, this.watchHangUp()]);
    host.setIdle(true);
    return (await host.decider()).waitInQueue({ node, ...waiter }, { ...limits, signal });
  };

  planFile: Handlers['planFile'] = async (question) => {
    await this.host.applyEntries();
    return this.host.shared.read(() => this.inOwnLog(this.planner.file(question)));
  };

  planCommit: Handlers['planCommit'] = ({ node }) =>
    this.host.shared.read(() => this.inOwnLog((log) => this.planner.commit(log, node)).place);

  store: Handlers['store'] = async ({ epoch, seq, prev, cap, payloads }, { timeoutMs }) => {
    const { host, replica, log: taken } = this;
    this.log = null;
    const run = { dev: host.device, epoch, firstSeq: seq, prev, cap: prev && cap, payloads };
    const [log, last] = [logId(host.device, epoch), seq + payloads.length - 1];
    await host.shared.read(() => checkAllowed(replica, run));
    const isPlanned = taken?.epoch === epoch && taken.seq === seq;
    const newPath = isPlanned ? taken.newPath : null;
    const [rejected] = (await this.ingestUnlessTaken(run, newPath)).rejected;
    if (rejected !== undefined && rejected.followsGap !== true)
      throw new WnError('failed', `the host has refused the commit: ${rejected.why}`);
    const isFolded = await host.shared.read(() => (replica.history.log(log)?.folded ?? -1) >= last);
    if (!isFolded) throw new WnError('unknown_outcome', 'the commit’s past isn’t here yet');
    const commits = new Map([[log, last]]);
    if (!(await host.withVoters((voters, all) => voters.confirm(all, commits, timeoutMs))))
      throw new WnError('unknown_outcome', NO_MAJORITY_TEXT);
    if (isPlanned) host.logs.giveBack(replica, { ...taken, seq: last + 1 });
    if (newPath !== null) await host.shared.read(() => requireOnlyFileAt(replica, newPath));
    return {};
  };

  planTask: Handlers['planTask'] = async (question, limits) => {
    const { reserves, scope } = question;
    const ledger = reserves ? await this.refreshInTurn(`names ${scope}`, limits) : null;
    return this.host.shared.read(() => this.planner.task(ledger, question));
  };

  planTurn: Handlers['planTurn'] = async (question, limits) => {
    const { host, replica } = this;
    // Another host may lack the chunks and the reports.
    if (replica.ports.isBare !== true) throw onlyInCopy('the host is no anchor');
    const reports = await reportStoreOf(replica).all();
    return this.planDeploy(question, limits, (it) => it.turn(host.device, question.token, reports));
  };

  surveyTags: Handlers['surveyTags'] = async ({ known, gathers, ...run }, limits) => {
    const survey = (): Promise<RunnerAnswer<'surveyTags'>> =>
      this.host.shared.read(() => surveyTags(new Planner(this.replica, run), known));
    await this.refresh(limits);
    // The group doesn't know of the ordinary moves of a tag that it has never decided.
    const tags = gathers ? null : await survey();
    if (tags?.every(({ decidedAt }) => decidedAt > 0)) return tags;
    await this.gather(limits);
    return survey();
  };

  planRelease: Handlers['planRelease'] = (question, limits) =>
    this.planDeploy(question, limits, (planner) => planner.release(question));

  planReturn: Handlers['planReturn'] = (question, limits) =>
    this.planDeploy(question, limits, (planner) => planner.return(question));

  planFolderReturn: Handlers['planFolderReturn'] = (question, limits) =>
    this.planDeploy(question, limits, (planner) => planner.folder(question));

  checkRoom: Handlers['checkRoom'] = (chunks) =>
    this.host.shared.read(() => (requireRoom(this.replica, chunks), {}));

  putChunks: Handlers['putChunks'] = async ({ chunks, ...place }, limits) => {
    const { host, replica } = this;
    // The job may come from another anchor, which has stored its commit.
    await this.refresh(limits);
    const sent = chunks.map(({ hash }) => hash);
    const accepted = new Set(await host.shared.read(() => acceptedAmong(replica, sent)));
    const taken = chunks
      .filter(({ hash }) => accepted.has(hash))
      .map(({ isForm, ...chunk }) => ({ ...chunk, ...(isForm && { isForm }) }));
    if (taken.length > 0) await host.takeChunks(taken);
    const [all, next, commits] = await host.shared.read(() => {
      const found = chunksOfFolder(replica, place);
      return [found, nextChunks(replica, found), frontierNow(replica.history)] as const;
    });
    if (next.length > 0) return next;
    const held = await this.keptAlive(limits, () =>
      host.withVoters((voters, each) => voters.confirmChunks(each, commits, all, limits.timeoutMs)),
    );
    if (held === true) return [];
    if (held !== false) throw noRoomError(held.quotaBytes);
    throw new WnError('no_quorum', 'no majority of the anchors has the build’s files yet');
  };

  private async planDeploy<Answer>(
    job: RunOfJob,
    limits: CallOptions,
    plan: (planner: DeployPlanner) => Answer,
  ): Promise<Answer> {
    const ledger = await this.refresh(limits);
    const planCommit: CommitPlanner = (change, bodies, hasWholePast) =>
      this.inOwnLog((log) =>
        this.planner.files(
          log,
          (work, draft) => fillExactFiles(work, draft, change, bodies),
          hasWholePast,
        ),
      );
    const [answer, evidence] = await this.host.shared.read(() => {
      const planner = new DeployPlanner(this.replica, job, planCommit);
      try {
        return [plan(planner), planner.evidence] as const;
      } catch (error) {
        throw planner.refusal(error);
      }
    });
    await addReceipts(ledger, evidence);
    return answer;
  }

  /** Keeps the job from taking a long transfer between anchors for silence. */
  private keptAlive<T>({ timeoutMs }: CallOptions, work: () => Promise<T>): Promise<T> {
    const signOfLife = (): void => void this.keepAlive().catch(rethrowIfBug);
    return work().finally(
      every(this.replica.ports.clock, Math.max(POLL_MS, timeoutMs / 2), signOfLife),
    );
  }

  /** Throws `exists` if another job has taken the new file's path since the plan. */
  private async ingestUnlessTaken(run: CommitRun, newPath: string | null): Promise<IngestResult> {
    const { host, replica } = this;
    if (newPath === null) return host.ingest([run]);
    const key = `${replica.ws} ${newPath}`;
    await host.shared.read(() => {
      if (host.adding.has(key) || replica.view.entry(newPath) !== null)
        throw existsAlreadyError(newPath);
      host.adding.add(key);
    });
    return host.ingest([run]).finally(() => host.adding.delete(key));
  }

  async showAt(read: PathRead, limits: CallOptions): Promise<RunnerAnswer<'show'>> {
    const { host, replica } = this;
    await this.beforeReading(read.strong, read.at !== null, limits);
    return host.shared.read(async () =>
      showForRunner(replica, await stateForRunner(replica, read.at), read),
    );
  }

  async readAt(
    read: PathRead & { readonly offset: number },
    limits: CallOptions,
  ): Promise<RunnerAnswer<'read'>> {
    const { host, replica, reading } = this;
    const { path, at, offset } = read;
    if (reading?.read.path === path && reading.read.at === at && reading.offset === offset)
      return host.shared.read(() => reading.next(offset));
    await this.beforeReading(read.strong, at !== null, limits);
    return host.shared.read(async () => {
      this.reading = new FileCursor(await stateForRunner(replica, at), read);
      return this.reading.next(offset);
    });
  }

  /** The group doesn't know of a tag's ordinary moves, so a strong read of a tag asks the voters, too. */
  private async beforeReading(
    isStrong: boolean,
    needsTags: boolean,
    limits: CallOptions,
  ): Promise<void> {
    if (isStrong && needsTags) await this.gather(limits);
    await (isStrong ? this.refresh(limits) : this.host.applyEntries());
  }

  /** Resolves once the replica has all commits that a majority had before the call. */
  private async gather({ timeoutMs }: CallOptions): Promise<void> {
    const { host } = this;
    if (!(await host.withVoters((voters, all) => voters.gather(all, timeoutMs))))
      throw new WnError('no_quorum', 'no majority of the anchors has said where the tags are');
    await host.applyEntries();
  }

  private inOwnLog<Plan extends PlannedPlace>(plan: (log: RunnerLog) => Plan): Plan {
    const log = this.host.logs.take(this.replica, this.host.device);
    const planned = plan(log);
    this.log = { ...log, named: planned.named, newPath: planned.newPath ?? null };
    return planned;
  }

  /** Resolves once the replica shows all that the group had decided before the call. */
  private async refresh(limits: CallOptions): ReturnType<typeof openLedger> {
    const { host } = this;
    const ledger = await this.untilApplied(await (await host.decider()).refresh(limits), limits);
    // The entries may have brought a revocation with their commits.
    if (!(await host.mayAsk())) throw notAdmittedError();
    return ledger;
  }

  /** Like `refresh`, but also waits for the jobs that have come earlier for the same `subject`. */
  private async refreshInTurn(subject: string, limits: CallOptions): ReturnType<typeof openLedger> {
    const { host, replica, keepAlive } = this;
    this.endTurn();
    // Without a majority, all jobs must fail at once, and not one after the other.
    const ledger = await this.refresh(limits);
    const turn = new Turn(host.turns, `${replica.ws} ${subject}`, replica.ports.clock);
    this.turn = turn;
    if (turn.isImmediate) return ledger;
    const signal = AbortSignal.any([host.signal, this.watchHangUp()]);
    host.setIdle(true);
    await turn.wait({ signal, keepAlive, keepAliveMs: limits.timeoutMs / 2 });
    host.setIdle(false);
    if (signal.aborted) throw new WnError('unreachable', 'the connection is ending');
    return this.refresh(limits);
  }

  private async untilApplied(
    index: number,
    { timeoutMs }: CallOptions,
  ): ReturnType<typeof openLedger> {
    const { host, replica } = this;
    const { clock } = replica.ports;
    const untilMs = clock.monotonicMs() + timeoutMs;
    const isApplied = (): Promise<boolean> => host.shared.read(() => replica.strong.index >= index);
    while (!(await isApplied())) {
      if (host.signal.aborted || clock.monotonicMs() >= untilMs)
        throw new WnError('no_quorum', 'this voter is behind the group');
      await host.applyEntries();
      if (!(await isApplied())) await sleep(clock, POLL_MS, host.signal);
    }
    return openLedger(replica);
  }
}

/** Throws `denied`, so that a commit without the right isn't stored as a void one. */
function checkAllowed({ ws, authority }: Replica, run: CommitRun): void {
  const { dev, epoch } = run;
  let { prev, cap } = run;
  for (const [at, payload] of run.payloads.entries()) {
    const commit = decodePayload(payload, { ws, dev, epoch, seq: run.firstSeq + at, prev, cap });
    const groups = commit.groups.map((group) => group && decodeGroup(group));
    const verdict = authority.judge(commit, groups);
    if (verdict.state === 'dead' || verdict.state === 'held') throw denied(verdict.why);
    [prev, cap] = [commit.id, commit.header.cap];
  }
}
