/** Finds out whether a restore has changed nothing, and which restore would. */
import { wn, workspacePath, type CommandFlags } from '../../core/hints/commandLine.js';
import type { UserText } from '../../core/phrase.js';
import {
  currentStateOf,
  possiblyDifferingNodes,
  stateAtMoment,
  type Moment,
} from '../../repo/past/api.js';
import { readSaveRecord } from '../../tree/commit/saveRecord.js';
import { laterEntries } from '../../tree/history/laterFiles.js';
import { shortCommitId } from '../../tree/history/undoMessage.js';
import type { UncommittedChange } from '../../tree/scan/uncommitted.js';
import { statOf } from '../../tree/write/onDisk.js';
import { firstFew } from '../../core/text/firstFew.js';
import { listedCommits } from '../results/listedCommits.js';
import { resolveRevision } from '../results/revision.js';
import type { Repository } from '../workspace/repository.js';
import { matcherOf, type DeletedFiles, type RestoreTarget } from './deletedFiles.js';
import { timeOfDeletion } from './pastFiles.js';

const FILES_NAMED_MAX = 3;

export interface FilesOnDisk {
  readonly changes: readonly UncommittedChange[];
  /** Differs after any of the files at the paths has been written. */
  readonly signature: string;
}

/** A file that a restore writes is uncommitted before or afterwards, unless it no longer syncs. */
export async function filesOnDisk(
  { own, replica }: Repository,
  paths: readonly string[],
): Promise<FilesOnDisk> {
  const {
    changes,
    refused,
    unsynced = [],
  } = await own.status(paths.includes('') ? undefined : paths);
  const watched = [...paths, ...unsynced, ...[...changes, ...refused].map(({ path }) => path)];
  const stats = watched.map((path) => {
    const stat = path === '' ? null : statOf(own.dir, path);
    return [path, stat?.kind === 'folder' ? stat.kind : stat];
  });
  // A restore also gives up an edit that has lost a race, although the winner wrote the same text.
  const overtaken = readSaveRecord(replica)?.overtaken.length ?? 0;
  return { changes, signature: JSON.stringify([stats, overtaken]) };
}

export interface RestoreAdvice {
  readonly purpose: string;
  readonly command: UserText;
}

interface AdviceOptions {
  readonly deleted: DeletedFiles;
  /** The value of `--at` in the restore that has changed nothing. */
  readonly tried: { readonly moment: Moment; readonly name: string } | null;
  /** A restore with `--at` alone would commit these. */
  readonly hasUncommitted: boolean;
  readonly when: (isoTime: string) => string;
}

/** The restores that would change something at the target. */
export async function otherRestores(
  repository: Repository,
  target: RestoreTarget,
  { deleted, tried, hasUncommitted, when }: AdviceOptions,
): Promise<readonly RestoreAdvice[]> {
  const shown = (path: string): string => repository.pathFromCurrentFolder(path) || '.';
  const restore = (flags: CommandFlags<'restore'>): UserText =>
    wn('restore', [workspacePath(target.path)], flags);
  const advice: RestoreAdvice[] = [];
  const { replica } = repository;

  const past = tried && !target.isPattern ? await stateAtMoment(replica, tried.moment) : null;
  if (tried && past && laterEntries(replica, past, target.path).length > 0) {
    const command = restore({ at: tried.name, discard: hasUncommitted, exact: true });
    return [{ purpose: 'Files that were made later stay. To delete them', command }];
  }
  const isFile = replica.view.entry(target.path)?.type === 'file';
  const files = isFile ? [] : deleted.lastIn(target).filter((each) => deleted.isFile(each));
  if (files[0] !== undefined) {
    const names = firstFew(
      files.map(({ path }) => shown(path)),
      FILES_NAMED_MAX,
    );
    const purpose = `To bring back ${names}, deleted ${when(timeOfDeletion(replica, files[0]))}`;
    advice.push({ purpose, command: restore({ deleted: true }) });
  }
  const revision = await revisionBeforeLastEdit(repository, target);
  if (revision !== null) {
    const command = restore({ at: revision, discard: hasUncommitted });
    advice.push({ purpose: 'To go back before the last change', command });
  }
  return advice;
}

/** Null if the last commit at the target has only added or deleted files. */
async function revisionBeforeLastEdit(
  { replica }: Repository,
  target: RestoreTarget,
): Promise<string | null> {
  const matches = matcherOf(target);
  const [, previous] = listedCommits(replica, {
    path: target.isPattern ? matches : target.path,
    foldsRuns: true,
  });
  if (previous === undefined) return null;
  const id = 'at' in previous ? previous.request : replica.history.record(previous)?.id;
  const revision = shortCommitId(id ?? '');
  const moment = await resolveRevision(replica, revision, replica.ports.clock.wallMs());
  const past = await stateAtMoment(replica, moment);
  const under = [target.isPattern ? '' : target.path];
  const isEdited = [...possiblyDifferingNodes(replica, past, currentStateOf(replica), under)].some(
    (node) => {
      const [then, now] = [past.view.entryOf(node), replica.view.entryOf(node)];
      return then !== null && now !== null && then.type !== 'folder' && matches(then.path);
    },
  );
  return isEdited ? revision : null;
}
