/** Lists, searches and reads all files of the workspace, not only its cards. */
import { memoize } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import { encodeText } from '../../core/text/textForm.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { fileContentOf } from '../../tree/text/readFile.js';
import { fileHash } from '../../tree/text/renderFile.js';
import { sortFolderItems } from '../common/folderOrder.js';
import { LinkResolver } from '../common/links.js';
import { bestHits, excerptOf, foldText, typedWords } from '../common/search.js';
import { readBody, type FileSummary } from './fileSummary.js';
import { allWordsMatcher } from './searchWords.js';
import type { FolderItem, LinkedFile, NoteSearch } from './types.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

export function listFolder({ view }: Replica, path: string): readonly FolderItem[] {
  const items = (view.children(path) ?? []).map(({ node, name, type }) => ({
    id: showId(node),
    name,
    type,
  }));
  return sortFolderItems(items);
}

/** One for each state of the catalog. */
const resolvers = new WeakMap<readonly FileSummary[], LinkResolver<ViewEntry>>();

/** Returns null for each target that leads to no file. */
export function resolveLinks(
  files: readonly FileSummary[],
  from: string,
  targets: readonly string[],
): readonly (LinkedFile | null)[] {
  const resolver = resolvers.get(files) ?? new LinkResolver(files.map(({ entry }) => entry));
  resolvers.set(files, resolver);
  return targets.map((target) => {
    const entry = resolver.resolve(from, target);
    return entry === undefined ? null : { id: showId(entry.node), path: entry.path };
  });
}

/** Finds the files that have all typed words. Those with the words in their name come first. */
export function searchNotes(
  replica: Replica,
  files: readonly FileSummary[],
  typed: string,
): NoteSearch {
  const words = typedWords(typed);
  const hasAllWords = allWordsMatcher(words);
  const foldFolder = memoize(Infinity, foldText);
  const found = files.filter(({ entry: { path, name }, words: text }) =>
    hasAllWords(text, foldFolder(path.slice(0, -name.length))),
  );
  const hits = bestHits(found, words).map(({ entry, title }) => ({
    id: showId(entry.node),
    path: entry.path,
    title,
    excerpt: excerptOf(readBody(replica, entry).body, words),
  }));
  return { hits, total: found.length };
}

export interface FileDownload {
  readonly name: string;
  readonly size: number;
  readonly hash: string;
  readonly pieces: Iterable<Uint8Array>;
}

/** Throws `not_found` if the content hasn't arrived. */
export function openDownload(replica: Replica, { node, path, name }: ViewEntry): FileDownload {
  const { view } = replica;
  const content = view.content(node);
  if (content.kind === 'blob') {
    const { ref } = content;
    if (view.holdsBlob(ref))
      return { name, size: ref.size, hash: ref.hash, pieces: view.blobPieces(ref) };
    throw new WnError('not_found', `the content of ${path} hasn’t arrived yet`, {
      hint: say`run ${wn('sync')} with a copy that has it`,
    });
  }
  const file = content.kind === 'bytes' ? null : fileContentOf(replica, node, path);
  const bytes = content.kind === 'bytes' ? content.bytes : encodeText(file?.text ?? '', file!.form);
  return { name, size: bytes.byteLength, hash: fileHash(bytes), pieces: [bytes] };
}
