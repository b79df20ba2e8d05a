/**
 * Converts between a moment and the description of it that a tag stores. A frontier alone wouldn't
 * keep its meaning: a revocation voids some of its commits, a repair renames them, and a recovery
 * uses indexes of the strong log again.
 */
import { equalBytes } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { changesWorknodes } from '../../core/model/commit.js';
import type { LogId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { restampedLogs, shiftOfEpoch } from '../fold/restampedLogs.js';
import { includes, type Frontier, frontierNow } from '../history/frontier.js';
import type { CommitRef, History } from '../history/history.js';
import { incompleteCommits } from '../history/incomplete.js';
import { movedLogs } from '../history/movedLogs.js';
import { key as tableKey } from '../index/tables.js';
import { strongIndexAt, type Moment } from '../past/past.js';
import type { ReplicaState } from '../replicaState.js';
import type { StoredMoment, TaggedHead, VoidRange } from './format.js';
import { replacementsIn } from './keptFiles.js';
import { isTagCommit } from './moves.js';
import { hasParts, partsOfState, storeParts } from './parts.js';
import { momentOfParts, plainMomentsOf } from '../past/momentParts.js';

/** All commits made here must be flushed. */
export function describePresent(replica: ReplicaState): StoredMoment {
  const [frontier, strongIndex] = [frontierNow(replica.history), replica.strong.index];
  return describeMoment(replica, { frontier, strongIndex, time: 0n, strong: null });
}

/** The moment must be one of today's verdicts. Throws `invalid` if this copy can't read all of it. */
export function describeMoment(replica: ReplicaState, moment: Moment): StoredMoment {
  const { history, purges } = replica;
  if (moment.parts !== undefined) {
    const parts = moment.parts.map(({ key, moment: at }) => ({
      key,
      moment: describeMoment(replica, at),
    }));
    return storeParts(parts, purges.all.length);
  }
  requireReadable(history, moment.frontier, 'this state');
  return {
    heads: history.newestOf(moment.frontier).map((at) => ({ ...at, salt: saltOf(replica, at) })),
    entry: lastWritingEntry(replica, strongIndexAt(replica, moment)),
    voided: voidRanges(history, moment.frontier),
    purges: purges.all.length,
  };
}

/** `what` names the state in errors. Throws `not_found` while a commit or an entry is missing. */
export function momentOfState(replica: ReplicaState, state: StoredMoment, what: string): Moment {
  if (!hasParts(state)) return plainMomentOf(replica, state, what);
  const moments = new Map<StoredMoment, Moment>();
  const parts = partsOfState(state).map(({ key, moment }) => ({
    key,
    moment: moments.getOrInsertComputed(moment, () => plainMomentOf(replica, moment, what)),
  }));
  return momentOfParts(replica, parts);
}

/** Whether a revocation or a repair has changed the verdict on a commit of a tagged state. */
export function hasChangedVerdicts(moment: Moment): boolean {
  return plainMomentsOf(moment).some(({ verdicts }) => verdicts !== undefined);
}

function plainMomentOf(replica: ReplicaState, state: StoredMoment, what: string): Moment {
  const { history, strong } = replica;
  const frontier = new Map<LogId, number>();
  let time = 0n;
  for (const head of state.heads) {
    const found = findHead(replica, head);
    if (found === null) throw notAllHere(`commits of ${what} haven’t arrived here`);
    for (const [log, seq] of history.frontierOf(found))
      frontier.set(log, Math.max(seq, frontier.get(log) ?? -1));
    if (history.lastTimeOf(found) > time) time = history.lastTimeOf(found);
  }
  requireReadable(history, frontier, what);
  const { index = 0, request = null } = state.entry ?? {};
  if (index > strong.index) throw notAllHere(`strong commits of ${what} haven’t arrived here`);
  if (index > 0 && strong.history.requestAt(index) !== request) {
    throw new WnError('not_found', `${what} has a strong commit that a recovery has dropped`, {
      safe: 'nothing was changed',
      hint: say`tag another state: ${wn('tag', { force: true }, ['NAME'])}`,
    });
  }
  const verdicts = verdictsThatChanged(replica, frontier, state.voided);
  const later = replacementsIn(replica, state, frontier);
  return {
    frontier,
    time,
    strong: null,
    strongIndex: index,
    ...(verdicts && { verdicts }),
    ...(later.length > 0 && { later }),
  };
}

function notAllHere(message: string): WnError {
  return new WnError('not_found', message, {
    safe: 'nothing was changed',
    hint: say`fetch them: ${wn('sync')}`,
  });
}

function requireReadable(history: History, frontier: Frontier, what: string): void {
  if (incompleteCommits(history).some((ref) => includes(frontier, ref)))
    throw notAllHere(`commits of ${what} lack their content here`);
  for (const [log, last] of frontier) {
    const { held, firstSeq } = history.log(log)!;
    for (const [, { state }] of held > 0 ? history.records(log, firstSeq, last) : []) {
      if (state !== 'held') continue;
      throw new WnError('invalid', `${what} has commits that need a newer wn`, {
        safe: 'nothing was changed',
        hint: 'update wn on this device',
      });
    }
  }
}

function saltOf({ history, fold }: ReplicaState, ref: CommitRef): Uint8Array {
  return fold.groups.of(history.commit(ref))[0]?.salt ?? new Uint8Array();
}

/** A repeat comes first, because its original is void on the copies that still have it. */
function findHead(replica: ReplicaState, { log, seq, salt }: TaggedHead): CommitRef | null {
  const { history } = replica;
  const repeats = [
    ...restampedLogs(history).map((each) => ({ each, seq: seq - shiftOfEpoch(each.epoch) })),
    ...movedLogs(history).map((each) => ({ each, seq })),
  ].map(({ each, seq: at }) => ({ log: history.logIdOf(each), seq: at }));
  const device = history.log(log)?.dev;
  const isHead = (ref: CommitRef): boolean => {
    const record = history.log(ref.log);
    if (record === null || ref.seq < record.firstSeq || ref.seq > record.folded) return false;
    return record.dev === (device ?? record.dev) && equalBytes(saltOf(replica, ref), salt);
  };
  return [...(salt.length > 0 ? repeats : []), { log, seq }].find(isHead) ?? null;
}

/** Later entries only concern claims, so a recovery that drops them leaves the state intact. */
function lastWritingEntry({ strong }: ReplicaState, upTo: number): StoredMoment['entry'] {
  const index = strong.history.lastCommitIndex(upTo);
  return index === 0 ? null : { index, request: strong.history.requestAt(index)! };
}

function voidRanges(history: History, frontier: Frontier): readonly VoidRange[] {
  const ranges: { log: LogId; first: number; last: number }[] = [];
  const voided = history.tables
    .suffixes(tableKey.table('voidCommit'))
    .map((row) => history.refOfKey(row))
    .filter((ref) => includes(frontier, ref));
  for (const { log, seq } of voided) {
    const open = ranges.at(-1);
    if (open?.log === log && open.last === seq - 1) open.last = seq;
    else ranges.push({ log, first: seq, last: seq });
  }
  return ranges;
}

/** Null if each commit of the frontier has the verdict that it had for the tag's author. */
function verdictsThatChanged(
  replica: ReplicaState,
  frontier: Frontier,
  then: readonly VoidRange[],
): Moment['verdicts'] | null {
  const { history, authority } = replica;
  if (authority.revocations.all.length + restampedLogs(history).length === 0) return null;
  const now = voidRanges(history, frontier);
  const clipped = then.map((range) => ({
    ...range,
    first: Math.max(range.first, history.log(range.log)?.firstSeq ?? 0),
    last: Math.min(range.last, frontier.get(range.log) ?? -1),
  }));
  const changesFiles = (ref: CommitRef): boolean =>
    changesWorknodes(history.commit(ref)) && !isTagCommit(replica, ref);
  const live = commitsOnlyIn(now, clipped).filter(changesFiles);
  const dead = commitsOnlyIn(clipped, now).filter(changesFiles);
  return live.length + dead.length > 0 ? { live, dead } : null;
}

function commitsOnlyIn(ranges: readonly VoidRange[], others: readonly VoidRange[]): CommitRef[] {
  const found: CommitRef[] = [];
  for (const { log, first, last } of ranges) {
    const ofLog = others.filter((other) => other.log === log);
    for (let seq = first; seq <= last; seq++)
      if (!ofLog.some((other) => other.first <= seq && seq <= other.last)) found.push({ log, seq });
  }
  return found;
}
