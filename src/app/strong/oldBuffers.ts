/**
 * Keeps a strong commit from sending a save that lacks a decision, because the editor still showed the
 * version before it. An ordinary commit leaves such a file out, but the group takes all files or none.
 */
import { WnError } from '../../core/errors.js';
import { say, type UserText } from '../../core/phrase.js';
import type { CommitOptions } from '../../tree/commit/commitTypes.js';
import { heldSaveOf, type OldBufferSave } from '../../tree/text/oldBuffer.js';
import {
  findOldBufferSaves,
  LACKS_CHANGES,
  saveChoices,
} from '../../tree/commit/staleSavePolicy.js';
import { mergeAsEditOf } from '../../tree/conflicts/decideDisputes.js';
import { listDisputes } from '../../tree/conflicts/disputes.js';
import { nodesWithRaceNotes } from '../../tree/race/raceNotes.js';
import { changesWithMoves } from '../../tree/scan/renames.js';
import { forgetReplacedVersions, holdSaves } from '../../tree/text/staleSave.js';
import { isUpToDate } from '../../tree/write/upToDate.js';
import { isCounter } from '../group/counters.js';
import type { ConsensusClient } from '../group/client.js';
import { openLedger } from '../workspace/ledger.js';
import { lackedLines } from '../results/staleSave.js';
import type { Repository } from '../workspace/repository.js';
import { sameCommit, takenNumberHint, takenNumbersAmong } from './lostRaces.js';
import { compareSaves, type ComparedSave } from './touchedDecisions.js';

/** Leaves out the files of a lost race, whose merge brings back what a save lacks. */
export async function oldBuffersForGroup(
  repository: Repository,
  under: readonly string[] | undefined,
): Promise<readonly OldBufferSave[]> {
  const { own, replica } = repository;
  const state = await own.treeState();
  const saves = new Map<string, OldBufferSave>();
  const changes = await changesWithMoves(own, under, state);
  for (const save of await compareSaves(repository, under, changes))
    if (save.mayBeOldBuffer || (await lowersCounter(repository, save))) saves.set(save.path, save);
  for (const save of findOldBufferSaves(own, state, under, { isStrong: true, changes }))
    saves.set(save.path, save);
  if (saves.size === 0) return [];
  const raced = await nodesWithRaceNotes(replica.ports.storage);
  return [...saves.values()].filter(({ node }) => !raced.has(node));
}

async function lowersCounter(
  { replica }: Repository,
  { node, lowered }: ComparedSave,
): Promise<boolean> {
  if (lowered.length === 0) return false;
  const ledger = await openLedger(replica);
  return lowered.some((name) => isCounter(replica, ledger, { node, path: [name] }));
}

/** Commits nothing. Without `putsBack`, the save counts as meant. */
export async function answerOldBuffer(
  { own, replica }: Repository,
  { node, path, opened }: OldBufferSave,
  putsBack: boolean,
): Promise<void> {
  if (putsBack) await mergeAsEditOf(own, path, opened);
  await own.transact(() => forgetReplacedVersions(replica.ports.storage, new Set([node])));
}

/** Carries out the user's answers. If one is missing, holds that file, and throws `stale_save`. */
export async function settleOldBuffers(
  repository: Repository,
  options: CommitOptions,
): Promise<void> {
  const { own, replica } = repository;
  const unanswered: OldBufferSave[] = [];
  for (const save of await oldBuffersForGroup(repository, options.under)) {
    const answer = options.staleSaveAnswers?.get(save.path);
    if (answer === undefined) unanswered.push(save);
    else await answerOldBuffer(repository, save, answer);
  }
  const [first] = unanswered;
  if (first === undefined) return;
  await own.transact(() => holdSaves(replica.ports.storage, unanswered.map(heldSaveOf)));
  const { path, dropped, revived } = first;
  const lines = lackedLines(dropped, revived).map((line) => line.replace(/ {2,}(.*)/, ' "$1"'));
  throw new WnError('stale_save', `${path} ${LACKS_CHANGES}: ${lines.join(', ')}`, {
    safe: 'nothing was committed',
    hint: say`${saveChoices(path)}; then: ${sameCommit(options)}`,
  });
}

/** The changed files that lack a decision, and the warnings about numbers that they would give out twice. */
export async function overruledByForce(
  group: ConsensusClient,
  { force, under }: CommitOptions,
): Promise<{ readonly paths: readonly string[]; readonly warnings: readonly UserText[] }> {
  if (force !== true) return { paths: [], warnings: [] };
  const { own, replica } = group.repository;
  await group.updateFiles();
  const state = await own.treeState();
  const raced = await nodesWithRaceNotes(replica.ports.storage);
  const { changes } = await own.status(under, state);
  const lacking = changes.filter(({ path }) => {
    const known = state.entries.get(path);
    return known === undefined || raced.has(known.node) || !isUpToDate(replica, known);
  });
  const taken = await takenNumbersAmong(replica, await listDisputes(own, under, changes));
  const saves = await oldBuffersForGroup(group.repository, under);
  return {
    paths: [...lacking, ...saves].map(({ path }) => path),
    warnings: taken.map((each) => say`${each.path}: ${takenNumberHint(each)}`),
  };
}
