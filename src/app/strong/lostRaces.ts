/** What a strong commit of files says if it has lost a race. */
import { WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { byReader, say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { CommitOptions } from '../../tree/commit/commitTypes.js';
import { toJson } from '../../tree/fields/field.js';
import { isBelowAnyFolder, matchesPathFilter } from '../../tree/paths/names.js';
import { markShown, mergeForStrongCommit } from '../../tree/conflicts/decideDisputes.js';
import { choicesAt, passedNumberOf, pathForAll } from '../../tree/conflicts/disputeHints.js';
import { winnerOf, type RaceDispute } from '../../tree/conflicts/disputes.js';
import { isCounter } from '../group/counters.js';
import { deviceLabel } from '../results/authorship.js';
import { countWithNoun } from '../results/counted.js';
import { openLedger } from '../workspace/ledger.js';
import type { Repository } from '../workspace/repository.js';
import { lossTo } from './winner.js';
import { toDecideAt } from '../../tree/commit/lostRace.js';

const QUOTED_CHARS_MAX = 60;
const FILES_NAMED_MAX = 10;

type CommitLine = Pick<CommitOptions, 'message' | 'under'>;

/** The strong commit that the user has typed. */
export function sameCommit({ message, under = [] }: CommitLine): UserText {
  return wn('commit', { strong: true, m: message }, under.map(workspacePath));
}

/**
 * What to type after a lost race. It names the files that the commit has now, because without paths it
 * would also bind what the user edits meanwhile. `disputed` are further files of it.
 */
export async function commitAgainHint(
  { own, replica }: Repository,
  commit: CommitLine,
  disputed: readonly string[] = [],
): Promise<UserText> {
  const { changes } = await own.status(commit.under);
  const paths = outermost([...disputed, ...changes.map(({ path }) => path)]);
  // After the choice of a winner's delete, that path would be unknown.
  const mayName =
    paths.length <= FILES_NAMED_MAX && disputed.every((path) => replica.view.entry(path) !== null);
  return sameCommit(commit.under || !mayName ? commit : { ...commit, under: paths });
}

export function outermost(paths: readonly string[]): readonly string[] {
  const all = new Set(paths);
  return [...all].filter((path) => !isBelowAnyFolder(path, all));
}

/** Returns a function that gives the commit with the paths that its files have then. The winner may move them. */
export function followingMoves({ view }: Replica, commit: CommitLine): () => CommitLine {
  const named = commit.under?.map((path) => ({ path, node: view.entry(path)?.node }));
  return () => ({
    message: commit.message,
    ...(named && { under: named.map(({ path, node }) => (node && view.pathOf(node)) ?? path) }),
  });
}

/**
 * Merges the changed files of a commit with what they lack. Throws `conflict` if a place is disputed.
 * `rejection` is the group's answer, if it has given one.
 */
export async function refuseDisputes(
  repository: Repository,
  commit: CommitLine,
  rejection?: WnError,
): Promise<void> {
  const { own, replica } = repository;
  const all = await mergeForStrongCommit(own, commit.under);
  const disputes = all.filter(({ path }) => matchesPathFilter(path, commit.under));
  const [taken] = await takenNumbersAmong(replica, disputes);
  const first = taken ?? disputes[0];
  if (first === undefined) return;
  await markShown(own, disputes);
  const { index, author } = winnerOf(replica, first);
  const { what, details } =
    index === null
      ? { what: `${deviceLabel(replica, author)} has changed it, too`, details: {} }
      : lossTo(replica, first.node, index);
  const others = disputes.length - 1;
  const more = others > 0 ? `; ${countWithNoun(others, 'more place')} in dispute` : '';
  const top = pathForAll(replica, disputes, all);
  const choices = taken ? takenNumberHint(taken) : choicesAt(top);
  const again = await commitAgainHint(
    repository,
    commit,
    disputes.map(({ path }) => path),
  );
  const steps = say`${choices}; then: ${again}`;
  throw new WnError('conflict', say`${placeOf(first)}: ${what}${more}`, {
    safe: 'nothing was committed',
    hint: taken ? steps : byReader({ plain: toDecideAt(top), piped: steps }),
    details: { ...details, ...rejection?.details },
    cause: rejection,
  });
}

/** The place, with what the winner has there. */
export function placeOf(dispute: RaceDispute): string {
  const { path } = dispute;
  if (dispute.kind === 'field') {
    const { name, theirs } = dispute;
    return `${path}#${name} is ${theirs === 'unset' ? 'not set' : JSON.stringify(toJson(theirs.value))}`;
  }
  if (dispute.kind !== 'text') return path;
  const theirs = dispute.place.theirs.trim();
  const isShort = theirs !== '' && theirs.length <= QUOTED_CHARS_MAX && !theirs.includes('\n');
  const quoted = /^".*"$/.test(theirs) ? theirs : `"${theirs}"`;
  return `${path}, line ${dispute.line}${isShort ? ` has ${quoted}` : ''}`;
}

export type FieldDispute = Extract<RaceDispute, { kind: 'field' }>;

/** The disputes in which the user has typed a number that a counter has given out by now. */
export async function takenNumbersAmong(
  replica: Replica,
  disputes: readonly RaceDispute[],
): Promise<readonly FieldDispute[]> {
  const passed = disputes.filter((each): each is FieldDispute => passedNumberOf(each) !== null);
  if (passed.length === 0) return [];
  const ledger = await openLedger(replica);
  return passed.filter(({ node, name }) => isCounter(replica, ledger, { node, path: [name] }));
}

export function takenNumberHint(dispute: FieldDispute): UserText {
  return drawHint(dispute.path, dispute.name, passedNumberOf(dispute) ?? 0);
}

export function drawHint(path: string, field: string, typed: number): UserText {
  const draw = wn('set', [workspacePath(path), `${field}++`], { strong: true });
  return say`the number ${typed} is taken; to draw the next number: ${draw}`;
}
