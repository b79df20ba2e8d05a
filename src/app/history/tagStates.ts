/** Chooses the state that a new tag names, and describes the state of an existing one. */
import { secretsInText } from '../../core/text/secretPatterns.js';
import { hasCode, WnError } from '../../core/errors.js';
import {
  nodeOpsInCommits,
  plainMomentsOf,
  stateAtMomentSync,
  type Moment,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isTagName, TAG_NAME_CHARS_MAX } from '../../core/text/tagName.js';
import { corrected, elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import {
  describeMoment,
  findTag,
  listTags,
  placesOfTag,
  type Tag,
  type TagState,
  describePresent,
} from '../../repo/tags/api.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import { hashOfFiles, missingBlobs, openTag } from '../../tree/text/taggedFiles.js';
import { outsideCommit, type PathOutsideCommit } from '../findings/outsideCommit.js';
import { countWithNoun } from '../results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { isTimeRevision, noSuchTag, type Revision } from '../results/revision.js';
import { tagMoveResult, tagResult, type TagMoveResult, type TagResult } from '../results/tag.js';
import type { Repository } from '../workspace/repository.js';
import type { TagRequest } from './moveTag.js';
import type { Rollout } from '../delivery/rollout.js';
import { commitKey } from '../../repo/history/api.js';
import { momentsByNode } from '../../tree/paths/nodeMoments.js';
import { unfinishedTest } from '../../tree/follow/moveRecord.js';
import { unreleasedAt, type FileDifferences } from './unreleased.js';

/** Throws `usage`. A name must not mean something else on a copy that lacks the tag. */
export function checkTagName(name: string, nowMs: number): void {
  const [secret] = secretsInText(name);
  if (secret !== undefined)
    throw new WnError('usage', `the name of the tag looks like ${secret.kind}`, {
      safe: 'nothing was changed',
      hint: 'every member could read it, so choose another name',
    });
  if (isTagName(name) && !isTimeRevision(name, nowMs)) return;
  throw new WnError('usage', `not a name for a tag: ${name}`, { hint: hintForName(name) });
}

function hintForName(name: string): string {
  if (isTagName(name) || name === 'HEAD') return 'that word is a revision already; choose another';
  if (/^\d/.test(name) && isTagName(`v${name}`))
    return `a name that begins with a digit could be taken for a time; write v${name}`;
  return `begin with a letter, and use up to ${TAG_NAME_CHARS_MAX} of a-z, A-Z, 0-9 and . _ - + /, as in v1.2 or site/live`;
}

type TagFlags = Pick<TagRequest, 'name' | 'force' | 'strong' | 'message' | 'token'> & {
  readonly expect: string | null;
};

/** The command of the order, with `@` as its revision. */
export function commandForCommittedFiles(order: TagFlags): UserText {
  const { name, force, strong, expect, message, token } = order;
  const attach = (value?: string | number | null) =>
    value == null ? undefined : { attached: String(value) };
  const values = { expect: attach(expect), message: attach(message), token: attach(token) };
  return corrected('tag', { args: [name, '@'], flags: { force, strong, ...values } });
}

/** For a job whose tag would have open conflicts. `command` tags the files anyway. */
export function openConflictsHint(command: UserText): UserText {
  return say`in a copy, see ${elsewhere(wn('conflicts'))}, or tag the files as they are with ${command}`;
}

/** Refuses a tag because the files on disk aren't the committed ones. */
export function nothingTaggedError(order: TagFlags, message: string, next: UserText): WnError {
  return new WnError('conflict', message, {
    safe: 'nothing was tagged',
    hint: say`${next}, or tag the committed files as they are with ${commandForCommittedFiles(order)}`,
  });
}

export interface StateOnDisk {
  readonly state: TagState;
  /** What is on disk, but not in the state. Absent if there is nothing. */
  readonly leftOut?: readonly PathOutsideCommit[];
}

/**
 * The state of the files on disk, which the user may have tested. Throws `conflict` if they aren't
 * the committed ones, or have open conflicts.
 */
export function shownState(repository: Repository, order: TagFlags): Promise<StateOnDisk> {
  const { own, replica } = repository;
  const refuse = (message: string, next: UserText): never => {
    throw nothingTaggedError(order, message, next);
  };
  // Under the lock, so that nothing arrives between the checks and the description.
  return own.transact(async (treeState, written) => {
    const status = await own.status(undefined, treeState);
    const { changes } = status;
    if (changes.length > 0)
      refuse(
        `${listed(changes.map(({ path }) => path))} uncommitted changes`,
        say`run ${wn('commit')}`,
      );
    const behind = [
      ...written.waiting,
      ...written.incomplete,
      ...written.unwritten.map(({ path }) => path),
    ];
    if (behind.length > 0)
      refuse(`${listed(behind)} changes that aren’t on this disk`, say`see ${wn('status')}`);
    const followed = own.followed.name === null ? null : findTag(replica, own.followed.name);
    const outside = outsideCommit(repository, status);
    if (followed !== null) return { state: followed.state, ...outside };
    const conflicts = countConflicts(replica);
    if (conflicts > 0)
      refuse(
        `the files have ${countWithNoun(conflicts, 'open conflict')}`,
        say`see ${wn('conflicts')}`,
      );
    return { state: await presentState(replica), ...outside };
  });
}

/** The state of the committed files. Call it under the lock. */
async function presentState(replica: Replica): Promise<TagState> {
  await replica.flush(null);
  const moment = describePresent(replica);
  return replica.progress.interruptible(() => ({ id: hashOfFiles(replica), ...moment }));
}

function listed(paths: readonly string[]): string {
  return `${firstFew(paths, 1)} ${paths.length === 1 ? 'has' : 'have'}`;
}

/** All commits made here must be flushed first. */
export function stateOfRevision(replica: Replica, revision: Revision): Promise<TagState> {
  return replica.progress.interruptible(() => {
    const { tag } = revision;
    if (tag !== undefined) return (openTag(replica, tag), tag.state);
    const id = hashOfFiles(stateAtMomentSync(replica, revision));
    return { id, ...describeMoment(replica, revision) };
  });
}

export type TagListing = { readonly items: readonly TagResult[] } | TagDetails;

/** The details of one tag, or all tags if `name` is null. */
export function tagListing(replica: Replica, name: string | null): TagListing {
  if (name !== null) return tagDetails(replica, name);
  return { items: listTags(replica).map((tag) => tagResult(replica, tag)) };
}

/** The fields of `Rollout` are absent until the servers' reports are read. */
export interface TagDetails extends TagResult, Partial<Rollout> {
  /** Null if this copy can't compute the files. `problem` then says why. */
  readonly files: number | null;
  readonly problem?: string;
  /** The number of large files whose content isn't here. */
  readonly missing: number;
  /** The number of the state's commits that a revocation has voided since. The tag keeps them. */
  readonly revoked: number;
  /** True if a purge has removed files from the state. */
  readonly purged: boolean;
  /** If `wn deploy` has made the state: the committed changes that it lacks. */
  readonly unreleased?: FileDifferences;
  /** Newest first. Item n is `NAME@{n}`. */
  readonly moves: readonly TagMoveResult[];
}

/** Also describes a deleted tag. Throws `not_found` if the tag never existed. */
export function tagDetails(replica: Replica, name: string): TagDetails {
  const isUnfinished = unfinishedTest(replica);
  const moves = Array.from(placesOfTag(replica, name), (move) =>
    tagMoveResult(replica, move, isUnfinished),
  );
  if (moves[0] === undefined) throw noSuchTag(name);
  const tag = findTag(replica, name);
  if (tag === null) return { name, ...moves[0], rivals: [], ...NO_FILES, moves };
  const unreleased = unreleasedAt(replica, name);
  return {
    ...tagResult(replica, tag),
    ...filesOf(replica, tag),
    ...(unreleased && { unreleased }),
    moves,
  };
}

/** Counts a commit only if the tag has one of its files from a moment that keeps it. */
function countRevoked(replica: Replica, moment: Moment): number {
  const momentOf = momentsByNode(replica, moment);
  const kept = plainMomentsOf(moment).flatMap((part) =>
    (part.verdicts?.live ?? []).filter((ref) =>
      [...nodeOpsInCommits(replica, [ref])].some(({ node }) => momentOf(node) === part),
    ),
  );
  return new Set(kept.map(commitKey)).size;
}

const NO_FILES = { files: null, missing: 0, revoked: 0, purged: false };

function filesOf(replica: Replica, tag: Tag): Omit<TagDetails, keyof TagResult | 'moves'> {
  try {
    const { moment, state, id } = openTag(replica, tag);
    return {
      files: [...state.view.walk()].filter(({ type }) => type !== 'folder').length,
      missing: missingBlobs(state).length,
      revoked: countRevoked(replica, moment),
      purged: id !== tag.state.id,
    };
  } catch (error) {
    if (!hasCode(error, 'not_found', 'invalid')) throw error;
    return { ...NO_FILES, problem: error.message };
  }
}
