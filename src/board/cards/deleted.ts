/** Lists and restores deleted files for the board. */
import { deletedFiles } from '../../app/history/pastFiles.js';
import type { Repository } from '../../app/workspace/repository.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { baseName } from '../../tree/paths/names.js';
import { revivableDeletion } from '../../tree/versions/deleted.js';
import type { Replica } from '../../repo/replica.js';
import { parseFileId } from './card.js';
import { freePath } from './editCard.js';
import type { BoardSession } from './session.js';
import type { DeletedFileList, LinkedFile } from './types.js';

const FILES_SHOWN = 200;

export function loadDeletedFiles(replica: Replica): DeletedFileList {
  const all = deletedFiles(replica);
  const files = all
    .slice(0, FILES_SHOWN)
    .map(({ node, ...file }) => ({ id: showId(node), ...file }));
  return { files, total: all.length };
}

export async function restoreDeletedFile(session: BoardSession, id: string): Promise<LinkedFile> {
  const path = await session.commitRevival(() => reviveFile(session.repository, parseFileId(id)));
  return { id, path };
}

/** Returns the file's path. It gets a number if it is taken, because the board can't rename files. */
export async function reviveFile(repository: Repository, node: NodeId): Promise<string> {
  const { replica, own } = repository;
  const { path: former } = revivableDeletion(replica, node);
  const path = replica.view.entry(former) === null ? former : freePath(repository, former);
  const { placed } = replica.view.record(node);
  await own.change(null, (draft) => {
    draft.add({ op: 'revive', node });
    if (path !== former && placed !== null)
      draft.add({ op: 'place', node, parent: placed.parent, name: baseName(path) });
  });
  return path;
}
