/**
 * Plans a job's changes on the host's replica, with the code that a copy uses for its own. Only
 * reads. The job checks each plan before it signs.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { encodeRequest } from '../../consensus/strong/request.js';
import type { Action, Expectation } from '../../consensus/strong/types.js';
import { WnError } from '../../core/errors.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { nextHlc } from '../../core/model/hlc.js';
import { logId, type DeviceId, type LogId, type NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { Draft, type OpSink } from '../../repo/draft.js';
import { newestStrongDependency, type FoldedClaim } from '../../repo/fold/api.js';
import { depsOfChange, frontierNow, type Frontier } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { logsConcernedBy, logsForRunner } from '../../repo/earlierDeps.js';
import { fillForNewWorknode, type WorkCopyWithoutCommit } from '../../tree/commit/edit.js';
import { assignedFields, fieldHolder, setFields } from '../../tree/commit/setFields.js';
import { StrongDraft } from '../../tree/commit/strongDraft.js';
import { parseAssignment } from '../../tree/fields/assignments.js';
import { committedSchema, committedSchemaText } from '../../tree/fields/committedSchema.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { parentPath } from '../../tree/paths/names.js';
import { nextTaskNumber, taskFileIn } from '../../tree/tasks/newTask.js';
import { TaskReadiness } from '../../tree/tasks/readiness.js';
import { claimOn, nodeOfToken } from '../group/requests/claimsHere.js';
import { requestWithoutCaps, type Proposal } from '../group/requests/requests.js';
import { decisionOn, lastDecision, movedMeanwhile } from '../history/moveTag.js';
import type { ReplacedDecision } from '../results/replacedDecision.js';
import { needsGroupForFields } from '../strong/assignFields.js';
import { expectWithoutStrongError } from '../strong/commitLevel.js';
import { parseExpectation } from '../strong/expectations.js';
import { loweredNumbers } from '../strong/lowerNumbers.js';
import { decisionsReplacedBy } from '../strong/replacedDecisions.js';
import { NO_SAVES } from '../strong/savedEdits.js';
import { checkStrongFieldCounts, withLargestFile } from '../strong/oversized.js';
import { guardWrites } from '../strong/sendWrites.js';
import { mayOverrule } from '../strong/strongCommit.js';
import type { RunnerAnswer, RunnerQuestion } from './calls.js';
import type { RunnerLog } from './logPool.js';
import { nodeForRunner, pathFromTop } from './reading.js';
import { NameReservations } from './reservations.js';
import { entryByKey, spellingInView } from '../../repo/spelling.js';
import type { CommitPlace } from './callParts.js';

/** A place for a commit, and the log as it is once a commit there has named the deps. */
export interface PlannedPlace {
  readonly place: CommitPlace;
  readonly named: Frontier;
  /** The path of the file or folder that the commit is to add. */
  readonly newPath?: string;
}

export type FieldsPlan = NonNullable<RunnerAnswer<'planFields'>> & {
  readonly replaced: readonly ReplacedDecision[];
};

export class RunnerPlanner {
  /** The host's replica, as the job's device sees it. */
  readonly replica: Replica;
  private readonly work: WorkCopyWithoutCommit;

  constructor(
    host: Replica,
    private readonly device: DeviceId,
  ) {
    // Planning asks a replica for its device and its log, and a working copy for `wn.yaml` and for
    // uncommitted files. The group and the verdict on commits check the job's rights later.
    const author = { writingLog: () => logId(device, '0'.repeat(16)), held: [] };
    const own = { device: { value: device }, author: { value: author } };
    const replica = (this.replica = Object.create(host, own) as Replica);
    const schema = (): ReturnType<typeof committedSchema> => committedSchema(host);
    const work = { replica, schema, schemaInForce: schema, dir: { stat: () => null } };
    this.work = work as unknown as WorkCopyWithoutCommit;
  }

  fields(ledger: Ledger, question: RunnerQuestion<'planFields'>): FieldsPlan | null {
    const { replica, work } = this;
    const { token, nonce, expect } = question;
    const change = {
      path: spellingInView(replica.view, question.path),
      assignments: question.assignments.map(parseAssignment),
      message: null,
    };
    nodeForRunner(replica, change.path);
    const isAlone = expect.length > 0 || token === null;
    if (!question.strong && !needsGroupForFields(work.schema(), change, () => isAlone)) {
      if (expect.length > 0) throw expectWithoutStrongError();
      return null;
    }
    const claim: readonly Expectation[] =
      token === null ? [] : [{ expect: 'token', node: this.ownClaim(token).node, token }];
    const draft = new StrongDraft(replica, nonce);
    void setFields(work, change, fillerOf(draft));
    const { writes } = draft;
    if (writes.length === 0 || draft.later.length > 0) return null;
    // The job's temporary copy warns of that.
    if (loweredNumbers(replica, ledger, writes).some(({ isCounter }) => isCounter)) return null;
    checkStrongFieldCounts(replica, draft);
    const pathOf = (argument: string): string =>
      spellingInView(replica.view, pathFromTop(argument));
    const files = { replica, work, path: pathOf };
    const given = expect.map((text) => parseExpectation(files, text, NO_SAVES));
    const guarded = guardWrites(replica, draft, writes, given);
    const expects = [...claim, ...guarded.expects];
    const { node, path } = fieldHolder(work, change.path);
    const encode = (): Uint8Array => {
      try {
        return this.draft(ledger, { actions: guarded.actions, expects, nonce });
      } catch (error) {
        throw withLargestFile(replica, draft, error);
      }
    };
    return {
      ...{ node, path, schema: committedSchemaText(replica) },
      draft: encode(),
      before: [...assignedFields(work, node, change)].flatMap(([key, field]) =>
        field === 'unset' ? [] : [{ key, ...field }],
      ),
      relative: expects.flatMap((one, at) => (guarded.relative.has(one) ? [at] : [])),
      overrules: writes.some((write) => mayOverrule(replica, write)),
      replaced: decisionsReplacedBy(work, change),
    };
  }

  claim(
    ledger: Ledger,
    { path, leaseMs, nonce }: RunnerQuestion<'planClaim'>,
  ): RunnerAnswer<'planClaim'> {
    const { replica, work } = this;
    const actions = [{ action: 'claim', nodes: [nodeForRunner(replica, path)], leaseMs } as const];
    return {
      draft: this.draft(ledger, { actions, expects: [], nonce }),
      isDone: new TaskReadiness(replica, work.schema()).isDone(entryByKey(replica.view, path)),
    };
  }

  lease(
    ledger: Ledger,
    { action: kind, token, leaseMs, nonce }: RunnerQuestion<'planLease'>,
  ): RunnerAnswer<'planLease'> {
    const { node, claim } = this.ownClaim(token);
    const action: Action =
      kind === 'unclaim'
        ? { action: 'unclaim', node, token }
        : { action: 'renew', node, token, leaseMs: leaseMs ?? claim.leaseMs };
    const proposal = { actions: [action], expects: [], nonce, handsIn: kind === 'handIn' };
    return { draft: this.draft(ledger, proposal), path: lastKnownPath(this.replica.view, node) };
  }

  /** Throws what `wn new --task` throws, so that a command that will fail reserves nothing. */
  task(ledger: Ledger | null, question: RunnerQuestion<'planTask'>): RunnerAnswer<'planTask'> {
    const { replica, work } = this;
    const { scope, title, nonce } = question;
    this.file({ ...question, path: '', folder: false });
    const { proposal, ...name } = new NameReservations(replica, scope).forTask(work, title);
    const draft = ledger && this.draft(ledger, { ...proposal, nonce });
    return { ...name, draft, schema: committedSchemaText(replica) };
  }

  /** Throws what `wn new` throws. Returns the plan once it has the log. */
  file(
    question: RunnerQuestion<'planFile'>,
  ): (log: RunnerLog) => Omit<RunnerAnswer<'planFile'>, 'place'> & PlannedPlace {
    const { replica, work } = this;
    const { view, root, ports } = replica;
    const { title } = question;
    const task =
      title === null
        ? null
        : taskFileIn(work.schema(), title, {
            nextNumber: (type) => nextTaskNumber(replica, work, type),
            isTaken: (each) => view.entry(each) !== null,
            stored: (each) => spellingInView(view, each),
          });
    const path = spellingInView(view, question.path);
    const file = { ...question, path, body: '', message: null, ...task };
    const draft = new Draft(this.device, ports.rng, null);
    fillForNewWorknode(work, file)(draft);
    let [folder, missing] = [parentPath(file.path), 0];
    for (; folder !== '' && view.entry(folder) === null; folder = parentPath(folder)) missing++;
    const parent = view.entry(folder)?.node ?? root;
    const facts = { parent, missing, number: 0, taken: 0, schema: committedSchemaText(replica) };
    const needsEntry = newestStrongDependency(view.record(parent).strong) > 0;
    return (log) => ({
      ...facts,
      newPath: file.path,
      ...this.place(log, logsConcernedBy(replica, draft), needsEntry),
    });
  }

  /** Throws `conflict` if the group has decided the tag again since the proposal. */
  decision(
    ledger: Ledger,
    { name, commit, proposal, nonce }: RunnerQuestion<'planDecision'>,
  ): Uint8Array {
    const { replica } = this;
    if (lastDecision(replica, name) !== proposal.after) throw movedMeanwhile(replica, name);
    // The request must rest on the proposal, so that no copy gets the decision without it.
    if (replica.history.find(commit) === null)
      throw new WnError('unreachable', 'the proposal hasn’t reached this anchor yet');
    return this.draft(ledger, { ...decisionOn(replica, name, proposal), nonce });
  }

  /** With `hasWholePast`, the commit's moment has all present files. */
  files(
    log: RunnerLog,
    fill: (work: WorkCopyWithoutCommit, draft: OpSink) => void,
    hasWholePast: boolean,
  ): PlannedPlace & { readonly groups: readonly Uint8Array[] } {
    // An op names the earlier writes of its own log in a shorter form.
    const author = { writingLog: () => logId(this.device, log.epoch), held: [] };
    const replica = Object.create(this.replica, { author: { value: author } }) as Replica;
    const draft = new Draft(this.device, replica.ports.rng, null);
    fill({ ...this.work, replica }, draft);
    const groups = draft.commits().flatMap((each) => each.map(({ bytes }) => bytes));
    const needsEntry = [...draft.parents, ...draft.targets].some(
      (node) => node !== null && newestStrongDependency(replica.view.record(node).strong) > 0,
    );
    const needed = hasWholePast ? 'all' : logsConcernedBy(replica, draft);
    return { ...this.place(log, needed, needsEntry), groups };
  }

  commit(log: RunnerLog, node: NodeId | null): PlannedPlace {
    const writers = node === null ? [] : this.replica.view.record(node).touches.keys();
    return this.place(log, new Set(writers), false);
  }

  /** Names the same commits as a runner with a copy would. */
  private place(
    { epoch, seq, named }: RunnerLog,
    needed: ReadonlySet<LogId> | 'all',
    needsEntry: boolean,
  ): PlannedPlace {
    const { history, strong, ports } = this.replica;
    const own = logId(this.device, epoch);
    const before = seq === 0 ? null : { log: own, seq: seq - 1 };
    const deps = depsOfChange(history, before, () => {
      const moved = [...frontierNow(history)]
        .filter(([log, head]) => head > (named.get(log) ?? -1))
        .map(([log]) => log);
      return logsForRunner(history, moved, needed);
    }).filter(({ log, seq: head }) => log !== own && head > (named.get(log) ?? -1));
    const latest = [...deps, ...(before ? [before] : [])]
      .map((ref) => history.lastTimeOf(ref))
      .reduce((most, time) => (time > most ? time : most), 0n);
    const place = {
      ...{ epoch, seq, prev: (before && history.record(before)?.id) ?? null },
      deps: deps.flatMap((ref) => history.record(ref)?.id ?? []),
      hlc: nextHlc(ports.clock.wallMs(), latest),
      ...{ index: strong.index, recoveries: strong.successions.length, needsEntry },
    };
    return { place, named: new Map([...named, ...deps.map((ref) => [ref.log, ref.seq] as const)]) };
  }

  /** Throws `fenced`. */
  private ownClaim(token: number): { readonly node: NodeId; readonly claim: FoldedClaim } {
    const node = nodeOfToken(this.replica, token);
    const claim = node === null ? null : claimOn(this.replica, node);
    if (node !== null && claim?.owner === this.device) return { node, claim };
    const isOver = claim === null;
    const why = isOver ? 'is over' : 'belongs to another device';
    throw new WnError('fenced', `the claim with token ${token} ${why}`, {
      safe: 'nothing was changed',
      hint: isOver
        ? say`claim it again if it is free: ${wn('claim', [asTyped('PATH')])}`
        : `give the same --ticket and --as as to ${commandName('claim')}`,
      details: { token, reason: isOver ? 'fenced' : 'owner' },
    });
  }

  private draft(ledger: Ledger, proposal: Proposal): Uint8Array {
    const request = requestWithoutCaps(this.replica, ledger, proposal);
    return encodeRequest({ ...request, cap: '0'.repeat(64), caps: [] });
  }
}

/** A committer that only fills a draft. */
function fillerOf(draft: OpSink): { change(_: unknown, fill: (draft: OpSink) => void): void } {
  return { change: (_message, fill) => fill(draft) };
}
