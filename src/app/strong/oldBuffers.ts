/**
 * Keeps a strong commit from sending a save that lacks a decision, because the editor still showed the
 * version before it. An ordinary commit goes on and lists such a save. But others act on a decision at
 * once, so here the user answers first.
 */
import { WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { CommitOptions } from '../../tree/commit/commitTypes.js';
import type { OldBufferSave } from '../../tree/text/oldBuffer.js';
import { findOldBufferSaves } from '../../tree/commit/staleSavePolicy.js';
import { mergeAsEditOf } from '../../tree/conflicts/decideDisputes.js';
import { listDisputes } from '../../tree/conflicts/disputes.js';
import { nodesWithRaceNotes } from '../../tree/race/raceNotes.js';
import { forgetReplacedVersions } from '../../tree/text/staleSave.js';
import { isUpToDate } from '../../tree/write/upToDate.js';
import { isCounter } from '../group/counters.js';
import type { ConsensusClient } from '../group/client.js';
import { openLedger } from '../workspace/ledger.js';
import { lackedLines } from '../results/staleSave.js';
import type { Repository } from '../workspace/repository.js';
import { sameCommit, takenNumberHint, takenNumbersAmong } from './lostRaces.js';
import { compareSaves, type ComparedSave } from './touchedDecisions.js';

interface StrongOldBuffer extends OldBufferSave {
  /** False if the commit may go on when nobody can be asked. It then names what it takes back. */
  readonly needsAnswer: boolean;
}

/** Leaves out the files of a lost race, whose merge brings back what a save lacks. */
export async function oldBuffersForGroup(
  repository: Repository,
  under: readonly string[] | undefined,
): Promise<readonly StrongOldBuffer[]> {
  const { own, replica } = repository;
  const places = { replica, dir: own.dir, state: await own.treeState() };
  const saves = new Map<string, StrongOldBuffer>();
  for (const save of await compareSaves(repository, under)) {
    const needsAnswer = await lowersCounter(repository, save);
    if (needsAnswer || save.mayBeOldBuffer) saves.set(save.path, { ...save, needsAnswer });
  }
  for (const save of findOldBufferSaves(places, under, true))
    saves.set(save.path, { ...save, needsAnswer: true });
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

/** Carries out the user's answers. Throws `conflict` if one that is needed is missing. */
export async function settleOldBuffers(
  repository: Repository,
  options: CommitOptions,
): Promise<void> {
  for (const save of await oldBuffersForGroup(repository, options.under)) {
    const { path, dropped, revived } = save;
    const answer = options.staleSaveAnswers?.get(path);
    if (answer !== undefined) {
      await answerOldBuffer(repository, save, answer);
      continue;
    }
    if (!save.needsAnswer) continue;
    const lines = lackedLines(dropped, revived).map((line) => line.replace(/ {2,}(.*)/, ' "$1"'));
    const answering = (word: string) =>
      wn('conflicts', [workspacePath(path)], { 'stale-save': word });
    const message = `${path} lacks changes of another device, so your editor may have shown an old version: ${lines.join(', ')}`;
    throw new WnError('conflict', message, {
      safe: 'nothing was committed',
      hint: say`to put them back: ${answering('restore')}; to keep the file as you saved it: ${answering('undo')}; then: ${sameCommit(options)}`,
    });
  }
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
