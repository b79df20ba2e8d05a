/**
 * Parses REV, a point in history: a tag, `TAG@{1}` (its previous place), the id of a commit or of a
 * tagged state or its beginning, `@` (now), `@~3` (three own commits back), a printed stamp, a time,
 * or one of Git's spellings: `HEAD~2`, `main`, `origin/main`, `@{u}`, `2.weeks.ago`.
 * Each resolves to a moment. That of a commit's id is what its author had. `HEAD` names the first commit
 * of `wn log`, with the present files. `revisionId.ts` has its id. A time without a zone is local.
 */
import { orNull, WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { CLOCK_AHEAD_MAX_MS } from '../../core/limits.js';
import { hlcFromMs, hlcMs, type Hlc } from '../../core/model/hlc.js';
import { showId } from '../../core/model/ids.js';
import {
  commitByPrefix,
  commitsNewestFirst,
  commitsOfChange,
  commonFrontier,
  frontierAtTime,
  frontierNow,
  isIdPrefix,
  requireUnambiguousMatch,
  withoutHalfChanges,
  type CommitRef,
} from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { isTagName } from '../../core/text/tagName.js';
import {
  hasChangedVerdicts,
  isTagPlace,
  momentOfState,
  isTagCommit,
  placesOfTag,
  storedMoves,
  type TagPlace,
} from '../../repo/tags/api.js';
import { openTag } from '../../tree/text/taggedFiles.js';
import {
  frontierAtShownTime,
  momentOfCommit,
  strongIndexAt,
  momentWithout,
  type Moment,
} from '../../repo/past/api.js';
import { parseDate, parseRelativeTimeMs } from '../../tree/fields/dates.js';
import type { StrongCommit } from '../../repo/strong/api.js';
import { countWithNoun } from './counted.js';
import { listedCommitBack, listedCommits } from './listedCommits.js';
import { momentOfId } from './revisionId.js';
import type { TimelineCommit } from './timeline.js';
import { localTimeText, parseLocalTime } from '../../core/text/localTime.js';
import { parseGitTime } from '../../core/text/gitTime.js';
import { wn, asTyped } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import { loadRemoteState } from '../../sync/remoteFiles.js';

export interface Revision extends Moment {
  /** The named commit, or null for a time or a tag. For `@`, this device's newest commit. */
  readonly commit: CommitRef | null;
  /** The latest time that the revision includes. For a commit, its own time. */
  readonly time: Hlc;
  /** The strong commit, if the text names one. */
  readonly strong: StrongCommit | null;
  /** The decision about members, if the text names one. */
  readonly decision?: StrongCommit;
  /** The move whose state is meant, if the text names a tag or a tagged state. */
  readonly tag?: TagPlace;
  /** The name of the remote, if the text names one or counts back from one. */
  readonly remote?: string;
  /** True if the text names a commit by its position in the log, which a sync can change. */
  readonly isByPosition?: true;
}

/** The ordinary commit, strong commit or decision that a revision names. */
export function commitOfRevision({ strong, decision, commit }: Revision): TimelineCommit | null {
  return strong ?? decision ?? commit;
}

/** `A..B` or `A...B`, but not a path such as `../a`. */
export const RANGE = /^(?!\.+$)(.*?[^./]|)(\.{2,3})([^./].*|)$/;

const OWN = /^@(?:~(\d{1,9}))?$/;
/** Git's `REV~2`, `REV~`, `REV^` and `REV^1`. */
const ANCESTOR = /^(.{1,20000})(?:~(\d{0,9})|\^1?)$/;
/** With no branches, Git's usual names for one all mean the whole history. */
const BRANCH = /^(?:main|master)$/;
const REMOTE_BRANCH = /^(?:(?:refs\/)?remotes\/)?([^/]+)(?:\/(?:main|master|HEAD))?$/;
const UPSTREAM = /^(?:HEAD|main|master)?@\{(?:u|upstream|push)\}$/;
/** Git's `HEAD@{yesterday}`. */
const AT_TIME = /^(?:HEAD|main|master)?@\{(.+)\}$/;
const TAG_PLACE = /^(.+)@\{(\d{1,9})\}$/;
const STAMP = /^(\d{1,15})\.(\d{1,5})$/;
const TIME = /^\d{4}-\d\d-\d\d/;
/** The form that Git accepts: `2 days ago`. */
const WORDS_AGO = /^(\d{1,9}) (second|minute|hour|day|week)s? ago$/;
/** A time of day, but not the offset of a zone. */
const CLOCK = /(?<![\d+-])\d\d?:\d\d(:\d\d([.,]\d)?)?/;
const COUNTER_MAX = 0xffff;
const HLC_MAX = 2n ** 64n - 1n;
const HINT = `write a tag, a commit id, @, @~3, a stamp as ${commandName('log')} --json prints it, 2026-11-20T10:00Z, "tuesday 12:00" or "2h ago"`;

/**
 * Throws `usage` if the text isn't a REV, `not_found` if this copy lacks it, `invalid` if it is
 * ambiguous.
 */
export async function resolveRevision(
  replica: Replica,
  text: string,
  nowMs: number,
): Promise<Revision> {
  const { history } = replica;
  const own = OWN.exec(text);
  if (own !== null) return ownRevision(replica, own[1]);
  if (text === 'HEAD') return atHead(replica);
  if (RANGE.test(text)) {
    throw new WnError('usage', `${text} is a range, and only one revision fits here`, {
      hint: say`to list its commits: ${wn('log', [asTyped(text)])}`,
    });
  }
  if (ANCESTOR.test(text)) return resolveAncestor(replica, text, nowMs);
  const time = timeOf(text, nowMs);
  if (time !== null) return atTime(replica, time, text);
  // A name such as `beta` could also begin the id of a commit that arrives later.
  const tag = tagPlaceNamed(replica, text);
  if (tag !== null) return atTag(replica, tag);
  // These come after the tags, because a tag may have such a name.
  const known = await resolveGitName(replica, text, nowMs);
  if (known !== null) return known;
  const merged = momentOfId(replica, text);
  if (merged !== null) return atNewestListed(replica, merged);
  if (!isIdPrefix(text)) {
    const hint = isTagName(text) ? say`${HINT}; ${TAGS_HINT}` : HINT;
    throw new WnError('usage', `not a revision: ${text}`, { hint });
  }
  const commit = commitByPrefix(history, text);
  if (commit !== null) return atCommit(replica, commit);
  const strong = findStrongCommitById(replica, text);
  if (strong !== null) return atCommit(replica, strong);
  const decision = replica.strong.decisions.byPrefix(text);
  if (decision !== null) return { ...atCommit(replica, decision), strong: null, decision };
  const tagged = taggedStateByPrefix(replica, text);
  if (tagged !== null) return atTag(replica, tagged);
  throw new WnError('not_found', `no commit here begins with ${text}`, {
    details: { reason: 'unknown_commit' },
    hint: say`see ${wn('log')}; to fetch commits made elsewhere, run: ${wn('sync')}`,
  });
}

/** Like `resolveRevision`, but a time includes the whole second or minute that it names. */
export async function resolveRevisionUpTo(
  replica: Replica,
  text: string,
  nowMs: number,
): Promise<Revision> {
  const [clock, seconds, fraction] = CLOCK.exec(text) ?? [];
  const isRounded = clock !== undefined && fraction === undefined;
  const ms = isRounded ? parseTypedTime(text, nowMs) : null;
  if (ms === null) return resolveRevision(replica, text, nowMs);
  return atTime(replica, endOf(ms + (seconds === undefined ? 59_999 : 999)), text);
}

/**
 * Like `resolveRevision`, but throws `usage` for a time in the future. After such a time there are no
 * commits, so a revocation or an undo would succeed and take nothing back.
 */
export async function resolveRevisionSince(
  replica: Replica,
  text: string,
  nowMs: number,
): Promise<Revision> {
  const revision = await resolveRevision(replica, text, nowMs);
  const { time, tag, isByPosition } = revision;
  const isTime = text !== '@' && !tag && !isByPosition && commitOfRevision(revision) === null;
  // The time may have been read from a clock that is a little ahead of this one.
  if (!isTime || hlcMs(time) <= nowMs + CLOCK_AHEAD_MAX_MS) return revision;
  throw new WnError('usage', `${text} is in the future; it is ${localTimeText(nowMs)} now`, {
    safe: 'nothing was changed',
    hint: 'write an earlier time, such as "2h ago"',
  });
}

async function resolveAncestor(replica: Replica, text: string, nowMs: number): Promise<Revision> {
  let [start, steps] = [text, 0];
  for (let found; (found = ANCESTOR.exec(start)) !== null; start = found[1]!)
    steps += Number(found[2] || 1);
  if (start === '@') return ownRevision(replica, String(steps));
  const base = await resolveRevision(replica, start, nowMs);
  const ancestor = steps === 0 ? base : stepBack(replica, base, steps);
  if (ancestor !== null) return { ...ancestor, ...(base.remote && { remote: base.remote }) };
  throw new WnError('not_found', `no commit here is ${text}`, {
    hint: say`take an id from ${wn('log')}`,
  });
}

function stepBack(replica: Replica, base: Revision, steps: number): Revision | null {
  const named = commitOfRevision(base);
  if (named === null || base.isByPosition === true) {
    const found = listedCommitBack(replica, base, steps, true);
    return found && { ...revisionOf(found.moment, found.commit), isByPosition: true };
  }
  // Scripts get the id of each autosave, and compare it with `ID~1`. So runs don't count as one here.
  const first = 'at' in named ? named : commitsOfChange(replica.history, named)[0]!;
  const before = momentWithout(momentOfCommit(replica, first), first);
  const found = listedCommitBack(replica, before, steps - 1, false);
  if (found !== null) return revisionOf(found.moment, found.commit);
  // They do the same with the first commit, before which the workspace was only created.
  const creation = steps === 1 ? commitBack(replica, before.frontier, 0) : null;
  return creation && atCommit(replica, creation);
}

async function resolveGitName(
  replica: Replica,
  text: string,
  nowMs: number,
): Promise<Revision | null> {
  const names = replica.config.remotes.map(({ name }) => name);
  const remote = REMOTE_BRANCH.exec(text)?.[1];
  if (remote !== undefined && names.includes(remote)) return atRemote(replica, remote);
  if (BRANCH.test(text)) return atHead(replica);
  if (UPSTREAM.test(text)) {
    const upstream = names.includes('origin') ? 'origin' : names[0];
    if (upstream !== undefined) return atRemote(replica, upstream);
    throw new WnError('not_found', `${text} means a remote, and this copy has none`, {
      hint: say`to add one: ${wn('remote add', ['NAME', 'ADDRESS'])}`,
    });
  }
  const inBraces = AT_TIME.exec(text)?.[1];
  const ms = parseGitTime(inBraces ?? text, nowMs);
  if (ms !== null) return atTime(replica, endOf(ms), text);
  const time = inBraces === undefined ? null : timeOf(inBraces, nowMs);
  return time === null ? null : atTime(replica, time, inBraces ?? text);
}

function atHead(replica: Replica): Revision {
  return atNewestListed(replica, {
    frontier: frontierNow(replica.history),
    time: HLC_MAX,
    strong: null,
  });
}

/** The whole moment, with the first commit that `wn log` lists of it. */
function atNewestListed(replica: Replica, until: Moment): Revision {
  const [newest = null] = listedCommits(replica, { until });
  const moment = { ...until, strongIndex: strongIndexAt(replica, until) };
  return { ...revisionOf(moment, newest), isByPosition: true };
}

/** What the remote had at the last exchange, as far as this copy has it, too. Asks nobody. */
async function atRemote(replica: Replica, remote: string): Promise<Revision> {
  const { history, ports } = replica;
  const state = await loadRemoteState(ports.storage, remote);
  if (state === null) {
    throw new WnError('not_found', `this copy doesn’t know yet what ${remote} has`, {
      hint: say`it knows after the first exchange: ${wn('pull', [remote])}`,
    });
  }
  const shared = commonFrontier([frontierNow(history), frontierOfLogHeads(state.have)]);
  const frontier = new Map(
    [...shared].filter(([log, seq]) => seq >= (history.log(log)?.firstSeq ?? 0)),
  );
  const time = endOf(Date.parse(state.lastOkAt));
  return { ...atNewestListed(replica, { frontier, time, strong: null }), remote };
}

/** Finds a strong commit by the id that `wn log` prints. */
export function findStrongCommitById({ strong }: Replica, word: string): StrongCommit | null {
  return isIdPrefix(word) ? strong.history.commitByPrefix(word) : null;
}

const TAGS_HINT = say`${wn('tag')} lists the tags, and ${wn('sync')} fetches those made elsewhere`;

export function noSuchTag(name: string): WnError {
  return new WnError('not_found', `there is no tag ${name}`, { hint: TAGS_HINT });
}

/** Null if the text names no tag that ever existed. Throws `not_found` for a place without a state. */
export function tagPlaceNamed(replica: Replica, text: string): TagPlace | null {
  const [, name = text, steps] = TAG_PLACE.exec(text) ?? [];
  if (!isTagName(name)) return null;
  let count = 0;
  for (const move of placesOfTag(replica, name)) {
    if (count++ < Number(steps ?? 0)) continue;
    if (isTagPlace(move)) return move;
    throw new WnError('not_found', `the tag ${name} was deleted`, {
      hint: say`its place before that is ${name}@{${count}}; see ${wn('tag', { show: true }, [name])}`,
    });
  }
  if (steps === undefined) return null;
  if (count === 0) throw noSuchTag(name);
  throw new WnError('not_found', `the tag ${name} has had only ${countWithNoun(count, 'place')}`, {
    hint: say`see ${wn('tag', { show: true }, [name])}`,
  });
}

function taggedStateByPrefix(replica: Replica, word: string): TagPlace | null {
  const found = new Map<string, { readonly id: string; readonly move: TagPlace }>();
  for (const move of storedMoves(replica)) {
    if (!isTagPlace(move)) continue;
    const id = showId(move.state.id);
    if (id.startsWith(word) && !found.has(id)) found.set(id, { id, move });
  }
  return requireUnambiguousMatch(word, 'tagged states', [...found.values()])?.move ?? null;
}

/**
 * Checking the files against the tag's hash reads them all. So this does it only in the rare case that
 * verdicts have changed. Callers that write the whole state call `openTag` themselves.
 */
function atTag(replica: Replica, tag: TagPlace): Revision {
  const moment = momentOfState(replica, tag.state, `the tag ${tag.name}`);
  if (hasChangedVerdicts(moment)) openTag(replica, tag);
  return { ...moment, commit: null, strong: null, tag };
}

/** Whether a text means a time, or would if its numbers were in range. */
export function isTimeRevision(text: string, nowMs: number): boolean {
  return orNull(() => timeOf(text, nowMs) === null) !== true;
}

/** A stamp goes by the commits' stamps. Any other time goes by the times that `wn log` shows. */
function atTime(replica: Replica, time: Hlc, text: string): Revision {
  const frontier = STAMP.test(text)
    ? frontierAtTime(replica.history, time)
    : frontierAtShownTime(replica, time);
  return {
    frontier: withoutHalfChanges(replica.history, frontier),
    commit: null,
    time,
    strong: null,
  };
}

/** A part of a large change has the files of the whole change, since its own would be cut off. */
function atCommit(replica: Replica, commit: TimelineCommit): Revision {
  const { history } = replica;
  const parts = 'at' in commit ? [] : commitsOfChange(history, commit);
  const last = parts.findLast((part) => history.record(part) !== null) ?? commit;
  return revisionOf(momentOfCommit(replica, last), commit);
}

function revisionOf(moment: Moment, named: TimelineCommit | null): Revision {
  if (named !== null && 'at' in named) return { ...moment, commit: null, strong: named };
  return { ...moment, commit: named && { log: named.log, seq: named.seq }, strong: null };
}

/** `@` is now, `@~0` this device's newest commit, `@~1` the one before. */
function ownRevision(replica: Replica, steps: string | undefined): Revision {
  const { history, device } = replica;
  const frontier = frontierNow(history);
  const own = [...frontier].filter(([log]) => history.log(log)?.dev === device);
  const found = commitBack(replica, new Map(own), Number(steps ?? 0));
  if (steps === undefined) return { frontier, commit: found, time: HLC_MAX, strong: null };
  if (found !== null) return atCommit(replica, found);
  throw new WnError(
    'not_found',
    `this device has no ${countWithNoun(Number(steps), 'commit')} before its newest`,
    {
      hint: say`see ${wn('log')}`,
    },
  );
}

/**
 * Counts back from the newest commit. A change that was split over several commits counts once, and
 * the move of a tag doesn't count.
 */
function commitBack(
  replica: Replica,
  frontier: Moment['frontier'],
  steps: number,
): CommitRef | null {
  let left = steps;
  for (const { log, seq, record } of commitsNewestFirst(replica.history, frontier)) {
    if (record.part || isTagCommit(replica, { log, seq })) continue;
    if (left === 0) return { log, seq };
    left -= 1;
  }
  return null;
}

/**
 * Returns the last possible stamp of the given time. Null if the text is neither a stamp nor a
 * time.
 */
function timeOf(text: string, nowMs: number): Hlc | null {
  const stamp = STAMP.exec(text);
  if (stamp !== null) return stampTime(Number(stamp[1]), Number(stamp[2]));
  if (text === 'yesterday') return timeOf('1d ago', nowMs);
  const spelt = WORDS_AGO.exec(text);
  const ago = spelt === null ? text : `${spelt[1]}${spelt[2]?.[0]} ago`;
  const span = ago.endsWith(' ago') ? parseRelativeTimeMs(ago) : null;
  if (span !== null) return endOf(nowMs + span);
  const ms = parseTypedTime(text, nowMs);
  if (ms !== null) return endOf(ms);
  if (TIME.test(text)) throw new WnError('usage', `no such time: ${text}`, { hint: HINT });
  return null;
}

function parseTypedTime(text: string, nowMs: number): number | null {
  return parseDate(text, 'local') ?? parseLocalTime(text, nowMs);
}

function stampTime(ms: number, counter: number): Hlc {
  return hlcFromMs(ms) | BigInt(Math.min(counter, COUNTER_MAX));
}

/** The last stamp of a millisecond. */
function endOf(ms: number): Hlc {
  return stampTime(Math.max(0, ms), COUNTER_MAX);
}
