/** The places of a copy that may still have something of a purged file, though its history is erased. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { editsOfPurgedFiles, isLedgerDue } from '../../repo/upkeep/api.js';
import type { Arrivals } from './arrivals.js';
import { ignoredFilesLeft, type CopyWithFolder } from './ignoredPurgedFiles.js';
import type { RepositoryLocation } from './location.js';

/** At the top of a folder that has begun again, with its former data. */
export const FORMER_FOLDER = '.wn-former';

export interface CopyWithPurges extends CopyWithFolder {
  readonly location: RepositoryLocation;
  readonly arrivals: Arrivals;
}

export interface PurgeLeftover {
  /** Follows "this copy still has", and ends with the next step. */
  readonly text: UserText;
  /** False if `wn` removes it by itself, at the latest in the next sync. */
  readonly needsUser: boolean;
}

export async function purgeLeftovers(copy: CopyWithPurges): Promise<readonly PurgeLeftover[]> {
  const { replica, location, arrivals } = copy;
  const left: PurgeLeftover[] = [];
  const add = (text: UserText, needsUser: boolean): void => void left.push({ text, needsUser });
  if (replica.purges.isDue('logs') || replica.strong.unreadOrders.length > 0)
    add(say`the purged history; run: ${wn('sync')}`, false);
  else if (replica.purges.isDue('files') && replica.ports.isBare !== true)
    add(say`the purged files, or notes on them; run: ${wn('sync')}`, false);
  if (isLedgerDue(replica))
    add(say`entries of the strong log on purged files; run: ${wn('sync')}`, false);
  if (hasPurgedConflicts(replica))
    add(say`a conflict of a purged file in the conflicts file; run: ${wn('sync')}`, false);
  if (arrivals.hasPurgedPaths) {
    const { failure } = arrivals;
    const next =
      failure === null
        ? say`run: ${wn('sync')}`
        : say`${failure}; repair the hook, and run: ${wn('sync')}`;
    add(
      say`the names of purged files, which hooks.arrived has yet to get; ${next}`,
      failure !== null,
    );
  }
  for (const path of await editsOfPurgedFiles(replica.ports.storage)) {
    const file = join(location.data, path);
    add(`your version of a purged file; delete it when you are done: ${file}`, true);
  }
  for (const path of ignoredFilesLeft(copy, 'changed'))
    add(
      say`your version of a purged file, which .wnignore names; delete it or move it out of the workspace, then run ${wn('sync')}: ${join(location.root, path)}`,
      true,
    );
  for (const { folder, isInUse } of arrivals.publisher?.foldersBeforePurge() ?? []) {
    const problem = isInUse ? arrivals.publisher!.problem : null;
    const why = problem?.wasTried === true ? `${problem.message}; ` : '';
    const next = isInUse
      ? say`${why}${problem?.hint ?? say`run: ${wn('sync')}`}`
      : 'delete that folder';
    add(say`files that were published before the purge, in ${folder}; ${next}`, !isInUse || !!why);
  }
  const former = join(location.root, FORMER_FOLDER);
  if (existsSync(former))
    add(`the history of an earlier copy, which no purge reaches; delete it: ${former}`, true);
  return left;
}

/** The notes have the worknodes of the conflicts that the file shows. */
function hasPurgedConflicts({ ports, purges }: Replica): boolean {
  const notes = Buffer.from(ports.storage.readSync('conflict-notes.json') ?? []).toString();
  return [...notes.matchAll(/"node":"(\w+)"/g)].some(([, node]) => purges.scope.nodes.has(node!));
}
