/** Fills a runner's empty copy from a starting point. */
import { concat, utf8 } from '../../core/bytes.js';
import { assert, WnError } from '../../core/errors.js';
import { INDEX_KEY_BYTES_MAX } from '../../core/limits.js';
import { NEWEST_FORMAT } from '../../core/model/op.js';
import type { FileAppend } from '../../core/ports.js';
import { raiseRepositoryFormat } from '../config/configFiles.js';
import { encodeSeq } from '../index/records.js';
import { INDEX_VERSION, key } from '../index/tables.js';
import { markAsRebuilding } from '../index/version.js';
import { fitsLedger } from '../indexCopy.js';
import { foldLedger } from '../rebuild.js';
import type { Replica } from '../replica.js';
import {
  isSharedFile,
  LOADING_MARK,
  PURGES_FOLDER,
  sharedRowTest,
} from '../index/startingPointContents.js';
import { itemsOfPiece, trustedSigners, verifyStartingPoint, type StartingPoint } from './pieces.js';
import { omitsFolders } from '../omittedFolders.js';
import { recomputeWantedChunks } from '../upkeep/applyOmissions.js';

/** Each file of one write stays open until all are on disk. */
const FILES_PER_WRITE_MAX = 64;
const PIECES_PER_INDEX_WRITE = 8;
const ROW_KEY = new RegExp(`^([0-9a-f]{2}){1,${INDEX_KEY_BYTES_MAX}}$`);

/** Throws `invalid` if the starting point is not to be used. The copy is then still empty. */
export async function loadStartingPoint(replica: Replica, point: StartingPoint): Promise<void> {
  const { ws, signer, indexVersion, format } = verifyStartingPoint(point);
  if (ws !== replica.ws) throw refused('of another workspace');
  if (!trustedSigners(replica.author.joining?.caps ?? []).includes(signer))
    throw refused('from a device that may not write all of it');
  if (indexVersion !== INDEX_VERSION || format > NEWEST_FORMAT)
    throw refused('of another version of wn');
  await replica.transact(async () => {
    const { tables, ports } = replica;
    assert(replica.genesis === null, 'only an empty copy can begin at a starting point');
    // After a kill, the next process rebuilds the index, and first removes the files.
    markAsRebuilding(tables);
    await ports.storage.replace(LOADING_MARK, utf8('\n'));
    try {
      await raiseRepositoryFormat(ports.storage, format);
      await fill(replica, point.slice(1));
    } catch (error) {
      replica.abandon();
      await replica.renew();
      throw error;
    }
    await ports.storage.remove(LOADING_MARK);
    tables.put(key.meta('version'), encodeSeq(INDEX_VERSION));
    await replica.flush(null);
  });
}

async function fill(replica: Replica, pieces: readonly Uint8Array[]): Promise<void> {
  const purgeFiles = await writeItems(replica, pieces);
  replica.refresh();
  // The index has a copy of the genesis commit, so read the log's. Any other commit is compared with
  // its id in the index when something reads it.
  const first = replica.history.find(replica.ws);
  if (first !== null) replica.history.commitOnce(first);
  if (replica.genesis === null || !(await fitsLedger(replica)))
    throw refused('whose index doesn’t match its logs');
  // These come last, because a replica never forgets an order that it has read.
  await appendFiles(replica, purgeFiles);
  replica.refresh();
  await foldLedger(replica, replica.genesis);
  // The starting point's rows ask for all versions of all small files.
  const maySkipSome = replica.isPartialCopy && replica.tables.hasPrefix(key.table('blob'));
  if (maySkipSome || omitsFolders(replica.config)) await recomputeWantedChunks(replica);
}

/** Returns the files of purges instead of writing them. */
async function writeItems(replica: Replica, pieces: readonly Uint8Array[]): Promise<FileAppend[]> {
  const { tables, ports, progress } = replica;
  const isSharedRow = sharedRowTest();
  const purgeFiles: FileAppend[] = [];
  let lastRow: string | null = null;
  for (const [at, piece] of pieces.entries()) {
    await progress.step('receiving', at, pieces.length);
    const files: FileAppend[] = [];
    for (const { kind, name, content } of itemsOfPiece(piece, ports.deflate)) {
      if (kind === 'file' ? !isSharedFile(name) : !ROW_KEY.test(name) || !isSharedRow(name))
        throw refused('with a file or row that belongs to one copy');
      if (kind === 'file') {
        (name.startsWith(PURGES_FOLDER) ? purgeFiles : files).push({ path: name, bytes: content });
        continue;
      }
      tables.put(name, name === lastRow ? concat([tables.get(name)!, content]) : content);
      if (name.startsWith(key.table('node'))) tables.setFlag(key.dirty(name.slice(2)));
      lastRow = name;
    }
    await appendFiles(replica, files);
    if (at % PIECES_PER_INDEX_WRITE === 0) tables.flush();
  }
  tables.flush();
  return purgeFiles;
}

async function appendFiles({ ports }: Replica, files: readonly FileAppend[]): Promise<void> {
  for (let at = 0; at < files.length; at += FILES_PER_WRITE_MAX)
    await ports.storage.appendAll(files.slice(at, at + FILES_PER_WRITE_MAX));
}

function refused(what: string): WnError {
  return new WnError('invalid', `a starting point ${what}`);
}
