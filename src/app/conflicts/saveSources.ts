/** The versions that a save has replaced unseen. They are listed, but they block no other file. */
import { isDeepStrictEqual } from 'node:util';
import { orNull, WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { parseDevice, showDevice } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { findOldBufferSaves, isHeld } from '../../tree/commit/staleSavePolicy.js';
import { pathsClashingInCommit } from '../../tree/conflicts/textClashes.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { readHeldSaves, replacedBasesOfAnyAge } from '../../tree/text/staleSave.js';
import { listStaleSaves } from '../../tree/text/staleSaveNotes.js';
import { commitResult } from '../results/committed.js';
import type { ConflictResult } from '../results/conflict.js';
import { heldSaveResult, staleSaveResult, type StaleSaveResult } from '../results/staleSave.js';
import { NOTHING_COMMITTED } from '../strong/strongCommit.js';
import { answerStaleSaves, type StaleSaveAnswer } from '../trouble/answerSaves.js';
import { readTypedOverConflicts, updateConflictsFile } from '../trouble/conflictsFile.js';
import type { Repository } from '../workspace/repository.js';
import {
  selectsAll,
  type ConflictRequest,
  type ConflictSource,
  type SourceConflict,
  type ResolvedResult,
} from './conflictSource.js';

export const STALE_SAVES: ConflictSource<SourceConflict & { readonly save: StaleSaveResult }> = {
  async list(request) {
    return selected(request, await listedSaves(request.repository)).map((save) => ({
      save,
      result: { path: save.path, kind: 'body', field: null, kept: null, lost: [] },
      authors: { shown: [], hidden: [] },
    }));
  },

  choose(request, listed, { take }) {
    const { path, flags } = request;
    if (take === 'value' || take === 'author' || flags.strong) {
      throw new WnError('usage', `${path} has a stale save, which can’t take that answer`, {
        safe: 'nothing was changed',
        hint: say`to see the choices: ${wn('conflicts', [workspacePath(path)])}`,
      });
    }
    const lost = listed.every(({ save }) => save.kind === 'restored') ? 'keep' : 'restore';
    const isOthers = listed.every(({ save }) => save.savedBy !== undefined);
    const answers = {
      mine: isOthers ? 'restore' : 'keep',
      theirs: isOthers ? 'keep' : 'restore',
      both: 'restore',
      kept: 'dismiss',
      lost,
    } as const;
    return chooseForStaleSaves(request, answers[take]);
  },
};

async function listedSaves({ own, replica }: Repository): Promise<readonly StaleSaveResult[]> {
  const committed = listStaleSaves(replica).map((save) => staleSaveResult(replica, save));
  const { storage } = replica.ports;
  if (readHeldSaves(storage).length + replacedBasesOfAnyAge(storage).size === 0) return committed;
  const state = await own.treeState();
  // Only a held save can be renamed, and finding its new name takes a scan.
  const { changes = [] } = readHeldSaves(storage).length > 0 ? await own.status() : {};
  const held = findOldBufferSaves(own, state, undefined, { changes }).filter(isHeld);
  return [...held.map(heldSaveResult), ...committed];
}

export async function chooseForStaleSaves(
  { repository, path }: ConflictRequest,
  answer: StaleSaveAnswer,
): Promise<ResolvedResult> {
  const { answered, committed } = await answerStaleSaves(repository, path, answer);
  const remaining = (await listedSaves(repository)).length;
  const commit = committed?.commit;
  const clashing = commit
    ? pathsClashingInCommit(repository.replica, { log: commit.log, seq: commit.header.seq })
    : [];
  const result = commitResult(committed ?? NOTHING_COMMITTED, { clashing });
  return { ...result, resolved: answered, remaining };
}

export const TYPED_OVER: ConflictSource<SourceConflict<ConflictResult>> = {
  async list(request) {
    const all = await readTypedOverConflicts(request.repository.replica.ports.storage);
    return selected(request, all).map((result) => {
      const hidden = result.lost.flatMap(({ by }) => orNull(() => parseDevice(by)) ?? []);
      return { result, authors: { shown: [], hidden } };
    });
  },

  /** The place of the other version is gone, so a choice can only keep the file. */
  async choose({ repository, path }, listed, { take }) {
    const self = showDevice(repository.replica.device);
    const hidesOwn = ({ lost, mine }: ConflictResult): boolean =>
      lost.some(({ by, copy, value }) =>
        copy === 'other' ? isDeepStrictEqual(value, mine) : by === self,
      );
    const keepsFile = ({ result }: SourceConflict<ConflictResult>): boolean =>
      take === (hidesOwn(result) ? 'theirs' : 'mine');
    if (take !== 'kept' && !listed.every(keepsFile)) {
      const conflicts = (resolve?: string) => wn('conflicts', [workspacePath(path)], { resolve });
      throw new WnError('not_found', `the place of the conflict in ${path} was typed over`, {
        safe: 'nothing was changed',
        hint: say`copy what you need from: ${conflicts()}; then: ${conflicts('kept')}`,
      });
    }
    const { notes } = await updateConflictsFile(repository, path);
    return { ...commitResult(NOTHING_COMMITTED), resolved: listed.length, remaining: notes.length };
  },
};

function selected<Item extends { readonly path: string }>(
  request: ConflictRequest,
  items: readonly Item[],
): readonly Item[] {
  return items.filter(({ path }) => selectsAll(request) && matchesPathFilter(path, [request.path]));
}
