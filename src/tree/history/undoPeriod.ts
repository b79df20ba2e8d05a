/** Takes back all that some devices committed in a period, in one commit. */
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { COMMIT_MESSAGE_BYTES_MAX } from '../../core/limits.js';
import { changesWorknodes } from '../../core/model/commit.js';
import type { CommitId, DeviceId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import {
  commitsNewestFirst,
  commitsOfChange,
  frontierNow,
  type CommitRef,
} from '../../repo/history/api.js';
import { strongIndexAt, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isTagCommit, moveInCommit } from '../../repo/tags/api.js';
import { restampFutureCommits } from '../commit/clockAhead.js';
import type { CommitOutcome, WorkCopy } from '../commit/workCopy.js';
import { inverseOf, NotUndoneParts, type NotUndonePart } from './inverse.js';
import { periodUndoMessage, shortCommitId } from './undoMessage.js';

export interface AuthorsPeriod {
  /** The name that the user gave. */
  readonly author: string;
  readonly devices: ReadonlySet<DeviceId>;
  /** Only commits after this moment, up to `until`. */
  readonly since: Moment;
  readonly until: Moment | undefined;
}

export interface PeriodUndoOutcome<Plan> extends CommitOutcome {
  /** The ordinary changes of the period, oldest first. */
  readonly changes: readonly CommitId[];
  /** Those of the devices that made them. */
  readonly devices: readonly DeviceId[];
  readonly notUndone: readonly NotUndonePart[];
  readonly plan: Plan;
}

interface PeriodUndoOptions<Plan> {
  readonly dryRun: boolean;
  /** Sees the ops while the view is still without them. */
  readonly describe: (ops: readonly Op[]) => Plan;
  /** A reason to leave an op out and report it. */
  readonly whyRefused?: (op: Op) => string | null;
}

const NO_COMMIT: CommitOutcome = { commit: null, ops: 0, refused: [], materialised: null };

/** Throws `too_large`. */
export async function undoPeriod<Plan>(
  work: WorkCopy,
  period: AuthorsPeriod,
  { dryRun, describe, whyRefused }: PeriodUndoOptions<Plan>,
): Promise<PeriodUndoOutcome<Plan>> {
  const { replica } = work;
  const { history } = replica;
  await restampFutureCommits(work);
  const { commits, tags } = commitsIn(replica, period);
  const message = commits.length === 0 ? null : periodUndoMessage(replica, period.author, commits);
  if (utf8(message ?? '').byteLength > COMMIT_MESSAGE_BYTES_MAX) {
    throw new WnError('too_large', `too many copies wrote as ${period.author} for one undo`, {
      safe: 'nothing was changed',
      hint: 'undo shorter periods with --since and --until, the newest first',
    });
  }
  let [plan, notUndone] = [describe([]), [] as readonly NotUndonePart[]];
  const findOps = (): readonly Op[] => {
    const parts = new NotUndoneParts(replica);
    const ops = inverseOf(replica, commits, { parts, whyRefused }).ops;
    reportStrongCommits(replica, period, parts);
    plan = describe(ops);
    notUndone = [...parts.all, ...tags];
    return ops;
  };
  if (dryRun) await work.plan(replica.author.draftInLog(null), () => void findOps());
  const outcome = dryRun
    ? NO_COMMIT
    : await work.change(message, (draft) => {
        draft.takesSecrets = true;
        for (const op of findOps()) draft.add(op);
      });
  const records = commits.flatMap((ref) => history.record(ref) ?? []);
  return {
    ...outcome,
    changes: records.filter(({ part }) => !part).map(({ id }) => id),
    devices: [...new Set(commits.flatMap(({ log }) => history.log(log)?.dev ?? []))],
    notUndone,
    plan,
  };
}

/** A change of several commits belongs to the period if its last commit does. */
function commitsIn(
  replica: Replica,
  { devices, since, until }: AuthorsPeriod,
): { readonly commits: readonly CommitRef[]; readonly tags: readonly NotUndonePart[] } {
  const { history } = replica;
  const logs = [...(until?.frontier ?? frontierNow(history))].filter(([log]) =>
    devices.has(history.log(log)?.dev ?? ''),
  );
  const commits: CommitRef[] = [];
  const tags = new Set<string>();
  for (const { record, ...last } of commitsNewestFirst(history, new Map(logs), since.frontier)) {
    if (record.part || record.state !== 'live') continue;
    const parts = commitsOfChange(history, last).filter(
      (ref) => history.record(ref)?.state === 'live',
    );
    const tag = moveInCommit(replica, last)?.name;
    if (tag !== undefined) tags.add(tag);
    else if (
      !isTagCommit(replica, last) &&
      parts.some((ref) => changesWorknodes(history.commit(ref)))
    )
      commits.push(...parts.toReversed());
  }
  const whyNot = (tag: string): UserText =>
    say`the tag ${tag} was moved; to see its earlier places: ${wn('tag', { show: true }, [tag])}`;
  return {
    commits: commits.reverse(),
    tags: [...tags].map((tag) => ({ path: '.', why: whyNot(tag) })),
  };
}

/** An ordinary commit can't override the group. Names the newest strong commit on each worknode. */
function reportStrongCommits(
  replica: Replica,
  { devices, since, until }: AuthorsPeriod,
  parts: NotUndoneParts,
): void {
  const { history } = replica.strong;
  const first = strongIndexAt(replica, since) + 1;
  const last = until === undefined ? Infinity : strongIndexAt(replica, until);
  const reported = new Set<string>();
  for (const { author, index } of history.commits()) {
    if (index < first) break;
    if (index > last || !devices.has(author)) continue;
    const { request, writes } = history.commit(index);
    for (const { node, effect } of writes) {
      if (effect === 'released' || reported.has(node)) continue;
      reported.add(node);
      const how = wn('undo', [shortCommitId(request)]);
      parts.report(node, say`a strong commit changed it; to see how to take that back: ${how}`);
    }
  }
}
