/**
 * Explains how to revert strong commits. A plain `wn undo` can't do that, because an ordinary commit can't
 * override the group. So its error lists the commands that can. `tree/history` has undo itself.
 */
import { isLowering, type NumberWrite } from '../../consensus/strong/draws.js';
import { WnError, joinHints, safeAndNext } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { showHlc } from '../../core/model/hlc.js';
import { asTyped, wn, workspacePath, type PathArgument } from '../../core/hints/commandLine.js';
import { say, joinTexts, type UserText } from '../../core/phrase.js';
import { pathKey } from '../../crdt/registry.js';
import type { CommitRefWithRecord } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { FoldedState } from '../../repo/past/api.js';
import { equalValues, isScalar } from '../../tree/fields/field.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { fieldShown } from '../../tree/text/renderFile.js';
import { areOnlyJobFiles } from '../../tree/history/jobRecords.js';
import { newestUndoableChange } from '../../tree/history/undo.js';
import { shortCommitId } from '../../tree/history/undoMessage.js';
import { parseValue } from '../../tree/fields/assignments.js';
import { countersOf } from '../group/counters.js';
import { openLedger } from '../workspace/ledger.js';
import type { Repository } from '../workspace/repository.js';
import type { StrongCommit, WriteEffect } from '../../repo/strong/api.js';
import { filesEditedBy, stateAround } from './undoEdits.js';

/** For more worknodes than this, the error explains how to look up the paths. */
const COMMANDS_MAX = 3;

/** Throws `invalid` if this device's newest change is a strong commit. */
export async function refuseUndoIfNewestIsStrong(repository: Repository): Promise<void> {
  const { replica } = repository;
  const ordinary = newestUndoableChange(replica);
  const older =
    ordinary === null
      ? ''
      : say`the change before it: ${wn('undo', [shortCommitId(ordinary.record.id)])}`;
  const strong = newerOwnStrongCommit(replica, ordinary);
  if (strong !== null) await refuseUndoOfStrongCommit(repository, strong, older);
}

/** This device's newest strong commit of more than jobs, if it is newer than the ordinary one. */
export function newerOwnStrongCommit(
  replica: Replica,
  ordinary: CommitRefWithRecord | null,
): StrongCommit | null {
  const since = ordinary === null ? undefined : ordinary.record.hlc - 1n;
  const { strong, device } = replica;
  for (const { author, index } of strong.history.commits({ since })) {
    if (author !== device) continue;
    const commit = strong.history.commit(index);
    if (
      !areOnlyJobFiles(
        replica,
        commit.writes.map(({ node }) => node),
      )
    )
      return commit;
  }
  return null;
}

/** Always throws `invalid`, with the commands that revert the strong commit as its hint, if there are any. */
export async function refuseUndoOfStrongCommit(
  repository: Repository,
  commit: StrongCommit,
  further: UserText = '',
): Promise<never> {
  const id = shortCommitId(commit.request);
  const { nodes } = repository.replica.purges.scope;
  if (commit.writes.every(({ node }) => nodes.has(node))) {
    throw new WnError('invalid', `the files of ${id} were purged, and nothing brings them back`, {
      hint: joinHints(safeAndNext('nothing was changed'), further),
    });
  }
  throw new WnError(
    'invalid',
    `${id} is a strong commit, which ${commandName('undo')} can’t take back`,
    {
      safe: 'nothing was changed',
      hint: joinHints(await undoAdvice(repository, commit), further),
    },
  );
}

/** Offers no command that turns a counter back, since others may have drawn from it by now. */
async function undoAdvice(repository: Repository, commit: StrongCommit): Promise<UserText> {
  const { replica } = repository;
  const { index, request, writes } = commit;
  const time = commit.hlc - 1n;
  const nodes = [...new Set(writes.map(({ node }) => node))];
  const before = await stateAround(repository, commit, false);
  const ledger = await openLedger(replica);
  const risen = nodes
    .flatMap((node) => countersOf(replica, ledger, node))
    .filter(({ node, path, value }) =>
      isLowering(value, before.view.fields(node).get(path.join('.'))?.value),
    );
  const edited = filesEditedBy(replica, commit);
  const merging = wn('undo', [shortCommitId(request)], { strong: true });
  if (nodes.length > COMMANDS_MAX && risen.length === 0) {
    const all = say`${edited.size > 0 ? 'other ' : ''}path that ${wn('show', [shortCommitId(request)])} lists`;
    const restore = say`${wn('restore', [asTyped('PATH')], { at: showHlc(time) })}, for each ${all}`;
    const others = nodes.some((node) => !edited.has(node)) ? [restore] : [];
    return say`to take it back: ${joinTexts([...(edited.size > 0 ? [merging] : []), ...others], ', ')}`;
  }
  const warnings: string[] = [];
  const kept = new Set<NumberWrite>();
  const commands = nodes.flatMap((node) => {
    const path = workspacePath(lastKnownPath(replica.view, node));
    const counters = risen.filter((counter) => counter.node === node);
    const own = writes.filter((write) => {
      const counter = counters.find(
        (one) => 'path' in write && pathKey(one.path) === pathKey(write.path),
      );
      if (counter !== undefined && write.node === node) kept.add(counter);
      return write.node === node && counter === undefined;
    });
    if (own.length === 0) return [];
    const { command, isWholeFile } = commandFor(path, own, before, showHlc(time));
    const { strong } = replica.view.record(node);
    const isReleased = own.some(({ effect }) => effect === 'released');
    const later = [...(strong?.fields.values() ?? [])].filter((field) => field.index > index);
    const isWrittenAgain = later.some((field) =>
      own.some((write) => 'path' in write && pathKey(write.path) === pathKey(field.path)),
    );
    if (edited.has(node) && !isReleased && (isWholeFile || isWrittenAgain)) return merging;
    if (isWholeFile && later.length > 0 && counters.length === 0 && strong?.deleted !== true)
      warnings.push(
        `${lastKnownPath(replica.view, node)} has later decisions, which would go, too`,
      );
    if (!isWholeFile || counters.length === 0) return command;
    for (const counter of counters) kept.add(counter);
    return say`edit ${path} and run ${wn('commit', { strong: true })}`;
  });
  const stays = [...kept].map(
    ({ node, path, value }) =>
      `${path.join('.')} in ${lastKnownPath(replica.view, node)} stays at ${value}, because a lower number would go out twice`,
  );
  // That command takes back the edits of all files.
  const apart = commands.includes(merging)
    ? [merging, ...commands.filter((each) => each !== merging)]
    : commands;
  const rest = say`to take ${stays.length > 0 ? 'the rest' : 'it'} back: ${joinTexts(apart, ', ')}`;
  return joinTexts([...stays, ...warnings, ...(commands.length > 0 ? [rest] : [])], '; ');
}

function commandFor(
  path: PathArgument,
  writes: readonly WriteEffect[],
  before: FoldedState,
  time: string,
): { readonly command: UserText; readonly isWholeFile: boolean } {
  const whole = (command: UserText) => ({ command, isWholeFile: true });
  const did = new Set(writes.map(({ effect }) => effect));
  if (did.has('created')) return whole(wn('rm', [path], { strong: true }));
  if (did.has('deleted')) return whole(wn('restore', [path], { at: time }));
  // A write under a claim releases its fields at once, so ordinary commits can change them.
  const strong = !(did.has('set') && did.has('released'));
  const assignments = [...new Set(writes.map((write) => assignmentOf(write, before)))];
  const [first, ...more] = assignments.every((each) => each !== null) ? assignments : [];
  if (first === undefined) return whole(wn('restore', [path], { at: time, strong }));
  return { command: wn('set', [path, first, ...more], { strong }), isWholeFile: false };
}

/** The assignment that restores a field's former value. Null if no assignment can express it. */
function assignmentOf(write: WriteEffect, before: FoldedState): string | null {
  const [key, ...nested] = 'path' in write ? write.path : [];
  if (typeof key !== 'string' || nested.length > 0) return null;
  const field = fieldShown(before, write.node, key);
  if (field === undefined || field === 'unset') return `${key}=`;
  const { value } = field;
  const text = isScalar(value) ? String(value) : '';
  return equalValues(parseValue(text), value) ? `${key}=${text}` : null;
}
