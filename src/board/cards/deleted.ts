/** Lists and restores deleted files for the board. */
import { deletedFiles } from '../../app/history/pastFiles.js';
import { showId } from '../../core/model/ids.js';
import { reviveFiles } from '../../tree/versions/deleted.js';
import type { Replica } from '../../repo/replica.js';
import { parseFileId } from './card.js';
import type { BoardSession } from './session.js';
import type { DeletedFileList } from './types.js';

const FILES_SHOWN = 200;

export function loadDeletedFiles(replica: Replica): DeletedFileList {
  const all = deletedFiles(replica);
  const files = all
    .slice(0, FILES_SHOWN)
    .map(({ node, ...file }) => ({ id: showId(node), ...file }));
  return { files, total: all.length };
}

export async function restoreDeletedFile(session: BoardSession, id: string): Promise<object> {
  await session.commitRevival(() => reviveFiles(session.repository.own, [parseFileId(id)], null));
  return {};
}
