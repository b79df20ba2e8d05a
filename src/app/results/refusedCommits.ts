/**
 * Names the commits that a copy refused, and those that it stores without their content. Every way
 * in reports through this file: exchanges, bundles, backups, mail and the servers' logs.
 */
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { unfinished } from '../../core/hints/commandName.js';
import { LONG_MESSAGE_REFUSAL } from '../../core/model/commit.js';
import { WnError, type Advice, adviceText } from '../../core/errors.js';
import { logId, showId } from '../../core/model/ids.js';
import { joinTexts, say, uniqueTexts, type UserText } from '../../core/phrase.js';
import {
  BAD_SIGNATURE,
  FORK_REFUSAL,
  holdsWhole,
  incompleteCommits,
  type RejectedRun,
} from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { partlyIf, type Outcome } from '../workspace/outcome.js';
import { deviceIdAndName, deviceNameOrShortKey } from './authorship.js';
import { countWithNoun } from './counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { chunkPlanOf } from '../../repo/upkeep/api.js';

/** The refused commits of one log. */
export interface RefusedCommits {
  /** Where they came from, and who refused them: a remote's name, a file, or `here`. */
  readonly from: string;
  readonly by: string;
  /** The commit at fault. Null for a commit whose id can't be trusted. */
  readonly commit: string | null;
  /** The device whose log has the commit, and its number there. Null for unreadable data. */
  readonly device: string | null;
  readonly deviceName: string | null;
  readonly seq: number | null;
  /** That commit, and those of its log that can't be stored without it. */
  readonly count: number;
  readonly why: string;
  readonly hint: UserText;
}

export interface WithRefusedCommits {
  /** Present if commits were refused. The command then exits with 3. */
  readonly refusedCommits?: readonly RefusedCommits[];
}

export const REFUSED_COMMITS_SHAPE =
  'refusedCommits?: [{from, by, commit, device, deviceName, seq, count, why, hint}]';

const HERE = 'here';
const FORK_HINT = say`run ${elsewhere(wn('sync'))} on the device that made it, then on the others`;
const LONG_MESSAGE_HINT = say`update wn on the device that made it, and run there: ${elsewhere(wn('fsck', { repair: true }))}`;
const SHOWN_MAX = 10;

/** What this copy refused from a source. Leaves out commits that have arrived whole since. */
export function refusedHere(
  replica: Replica,
  from: string,
  rejected: readonly RejectedRun[],
): readonly RefusedCommits[] {
  const lacking = rejected.filter(
    ({ commits: at, why }) =>
      at === undefined ||
      (why === FORK_REFUSAL && replica.history.find(at.id ?? '') === null) ||
      !holdsWhole(replica.history, { log: logId(at.dev, at.epoch), seq: at.seq }),
  );
  const hint = say`get it from its author or another copy: ${wn('sync')}, or ${unfinished('unbundle')} with a new bundle`;
  const hints = new Map([
    [BAD_SIGNATURE, say`${hint}; the refused bytes are in .wn/damage/refused`],
    [LONG_MESSAGE_REFUSAL, LONG_MESSAGE_HINT],
  ]);
  return byLog(replica, lacking).map((each) => ({
    ...{ from, by: HERE, hint: hints.get(each.why) ?? hint },
    ...each,
  }));
}

/** What either side refused in an exchange with a remote. */
export function refusedInExchange(
  replica: Replica,
  remote: string,
  { rejected, rejectedByPeer }: Record<'rejected' | 'rejectedByPeer', readonly RejectedRun[]>,
): readonly RefusedCommits[] {
  const hint = say`it stays here; check this copy for damage: ${wn('fsck', { full: true })}`;
  return [
    ...refusedHere(replica, remote, rejected),
    ...byLog(replica, rejectedByPeer).map((each) => ({ from: HERE, by: remote, hint, ...each })),
  ];
}

/** Joins the runs of each log, since all that follow a refused commit are refused with it. */
function byLog(
  replica: Replica,
  rejected: readonly RejectedRun[],
): readonly Omit<RefusedCommits, 'from' | 'by' | 'hint'>[] {
  const logs = Map.groupBy(rejected, ({ commits, why }) =>
    commits ? commits.dev + commits.epoch : why,
  );
  return [...logs.values()].map((runs) => {
    const { commits, why } = runs.find((run) => run.followsGap !== true) ?? runs[0]!;
    if (commits === undefined) {
      return { commit: null, device: null, deviceName: null, seq: null, count: 0, why };
    }
    // A run may have arrived twice, so this counts the range that the runs cover.
    const ranges = runs.flatMap((run) => run.commits ?? []);
    const first = ranges.reduce((least, { from }) => Math.min(least, from), Infinity);
    const count = ranges.reduce((most, { to }) => Math.max(most, to), first) - first + 1;
    const commit = commits.id === null ? null : showId(commits.id);
    const author = deviceIdAndName(replica, commits.dev);
    const advice = why === FORK_REFUSAL && { hint: FORK_HINT };
    return { commit, ...author, seq: commits.seq, count, why, ...advice };
  });
}

export function withRefusedCommits(all: readonly RefusedCommits[]): WithRefusedCommits {
  return all.length === 0 ? {} : { refusedCommits: all };
}

/** One line for people, or null if nothing was refused. */
export function refusedCommitsText(
  all: readonly RefusedCommits[] = [],
  withHints = true,
): UserText | null {
  if (all.length === 0) return null;
  const shown = all.slice(0, SHOWN_MAX);
  const more = all.length > SHOWN_MAX ? [`and commits of ${all.length - SHOWN_MAX} more logs`] : [];
  const hints = uniqueTexts(withHints ? shown.map(({ hint }) => hint) : []);
  return joinTexts([...shown.map(refusalText), ...more, ...hints], '; ');
}

function refusalText(refused: RefusedCommits): string {
  const { from, by, count, why } = refused;
  const others = count > 1 ? `, with ${countWithNoun(count - 1, 'other commit')} of that log` : '';
  const what = commitName(refused);
  return by === HERE
    ? `refused ${what} from ${from}${others}: ${why}`
    : `${by} refused ${what}${others}: ${why}`;
}

function commitName({ commit, device, deviceName, seq }: RefusedCommits): string {
  if (device === null) return 'commits';
  const place = `number ${seq} in the log of ${deviceNameOrShortKey(device, deviceName)}`;
  return commit === null ? `commit ${place}` : `commit ${commit.slice(0, 10)} (${place})`;
}

/** Gives a result the exit code 3 if it has refused commits. */
export function partlyIfRefused<Result extends WithRefusedCommits>(
  result: Result,
): Outcome<Result> {
  return partlyIf(result, refusedCommitsText(result.refusedCommits));
}

/** Throws `damage` if refusals left a new copy without the workspace's first commit. */
export function checkSomethingArrived(replica: Replica, refused?: readonly RefusedCommits[]): void {
  const text = replica.genesis === null ? refusedCommitsText(refused, false) : null;
  if (text === null) return;
  throw new WnError('damage', text, {
    hint: 'nothing was written, because all else builds on that; use another copy or backup',
    details: { refusedCommits: refused },
  });
}

/** The ids of the commits that this copy stores without their content. */
export function incompleteCommitIds({ history }: Replica): readonly string[] {
  return incompleteCommits(history).map((at) => showId(history.record(at)?.id ?? ''));
}

/** The warning about these commits, or null if there are none. */
export function incompleteCommitsAdvice(ids: readonly string[] = []): readonly Advice[] {
  if (ids.length === 0) return [];
  const shown = ids.map((id) => id.slice(0, 10));
  const message = `this copy lacks the content of commit ${firstFew(shown, 1)}, so files may lack changes, and that part of the history isn’t passed on`;
  return [{ message, repair: say`run ${wn('sync')} with a copy that has it` }];
}

/** Warnings about signed content that this copy lacks: that of commits, and that of these files. */
export function missingContentNotes(
  replica: Replica,
  paths: readonly string[] = [],
): readonly UserText[] {
  const commits = incompleteCommitsAdvice(incompleteCommitIds(replica)).map(adviceText);
  if (paths.length === 0) return commits;
  const files =
    chunkPlanOf(replica) === null
      ? say`the newest content of ${firstFew(paths, 1)} is not here yet; run ${wn('sync')} with a copy that has it`
      : say`this disk is too full for ${firstFew(paths)}; free some space and sync again, or leave a folder out of this copy: ${wn('config', ['receive.without', 'FOLDER'])}`;
  return [...commits, files];
}

/** Gives a bundle or backup the exit code 3 if incomplete commits kept a part of the history out. */
export function partlyIfIncomplete<Result>(replica: Replica, result: Result): Outcome<Result> {
  const [text = null] = incompleteCommitsAdvice(incompleteCommitIds(replica)).map(adviceText);
  return partlyIf(result, text && say`${text}, then write the file again`);
}
