/**
 * The id that names the files of `HEAD`. Usually that is the newest commit's id. If its author lacked an
 * older commit, the id is `HEAD-HEAD…-POSITION`: the commits that have all others in their past, newest
 * first, and the newest strong commit that they lack, or 0. Nothing is stored, so any copy can read it.
 */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { commitByPrefix, includesAll, isIdPrefix, joinedFrontier } from '../../repo/history/api.js';
import { momentOfCommit, strongIndexAt, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { listedCommits } from './listedCommits.js';
import type { TimelineCommit } from './timeline.js';

/** Enough that no later commit begins alike, while an id with several heads still fits a file's name. */
const HEAD_CHARS = 20;

/** `chars` limits each commit's id. Null if no commit of the moment has changed a file. */
export function idOfMoment(replica: Replica, until: Moment, chars?: number): string | null {
  const heads = headsOf(replica, until);
  const [ordinary, strong] = [
    heads.filter((head) => !('at' in head)),
    heads.filter((head) => 'at' in head),
  ];
  const newestStrong = strong.toSorted((a, b) => a.index - b.index).at(-1);
  const only = ordinary.length === 0 ? newestStrong : heads.length === 1 ? heads[0] : null;
  if (only !== null) return only === undefined ? null : idOfCommit(replica, only).slice(0, chars);
  const ids = ordinary.map((head) => idOfCommit(replica, head).slice(0, chars ?? HEAD_CHARS));
  return [...ids, newestStrong?.index ?? 0].join('-');
}

export function idOfCommit({ history }: Replica, commit: TimelineCommit): string {
  return showId('at' in commit ? commit.request : history.record(commit)!.id);
}

/** Null unless the text has the form with several parts. Throws `not_found` if this copy lacks one. */
export function momentOfId(replica: Replica, text: string): Moment | null {
  const [, ids = '', position] = /^(.+)-(\d{1,15})$/.exec(text) ?? [];
  const words = ids.split('-');
  if (!words.every(isIdPrefix)) return null;
  const { history, strong } = replica;
  const index = Number(position);
  const heads = words.flatMap((word) => commitByPrefix(history, word) ?? []);
  const isKnown = index === 0 || strong.history.lastCommitIndex(index) === index;
  if (heads.length < words.length || !isKnown) {
    throw new WnError('not_found', `this copy lacks commits of ${text}`, {
      details: { reason: 'unknown_commit' },
      hint: say`to fetch commits made elsewhere, run: ${wn('sync')}`,
    });
  }
  return joinedMoment(replica, index === 0 ? heads : [...heads, strong.history.commit(index)]);
}

function headsOf(replica: Replica, until: Moment): readonly TimelineCommit[] {
  const heads: TimelineCommit[] = [];
  for (let since: Moment | undefined; ;) {
    const head = listedCommits(replica, { until, since }).find((one) => changesFiles(replica, one));
    if (head === undefined) return heads;
    heads.push(head);
    since = joinedMoment(replica, heads);
    const hasAllEntries = strongIndexAt(replica, since) >= strongIndexAt(replica, until);
    if (hasAllEntries && includesAll(since.frontier, until.frontier)) return heads;
  }
}

/** `wn log` also lists a commit that only gives an earlier one its message. */
function changesFiles({ fold, history }: Replica, commit: TimelineCommit): boolean {
  if ('at' in commit || history.record({ ...commit, seq: commit.seq - 1 })?.part === true)
    return true;
  return fold.groups.of(history.commit(commit)).some((group) => group?.ops.length !== 0);
}

function joinedMoment(replica: Replica, commits: readonly TimelineCommit[]): Moment {
  const moments = commits.map((commit) => momentOfCommit(replica, commit));
  return {
    frontier: joinedFrontier(moments.map(({ frontier }) => frontier)),
    time: moments.reduce((latest, { time }) => (time > latest ? time : latest), 0n),
    strong: null,
    strongIndex: Math.max(...moments.map(({ strongIndex }) => strongIndex)),
  };
}
