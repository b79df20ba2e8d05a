/**
 * Commits given files without a scan, so no ignore rule or guard applies, and the copy needs no files
 * on disk. The caller has checked new ones for secrets. Contents are stored whole: a merge of two builds would be neither of them.
 */
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type NodeType, type Op } from '../../core/model/op.js';
import { commandName } from '../../core/hints/commandName.js';
import type { Value } from '../../crdt/value.js';
import { encodeBlobRef, type BlobRef } from '../../repo/blobs/api.js';
import type { OpSink } from '../../repo/draft.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { registerOverwriteOp, registerWriteOp } from '../fields/fieldOps.js';
import { addOpsUnlessOwned } from '../fields/owned.js';
import { baseName, isBelowAnyFolder, parentPath } from '../paths/names.js';
import { WHOLE_INLINE_BYTES_MAX } from '../scan/readContent.js';
import { WN_IGNORE } from '../scan/ruleFiles.js';
import { renderNode } from '../text/renderFile.js';
import { fileFactsOf, type FileFacts } from '../text/taggedFiles.js';
import { deleteOps, foldersFor, type WorkCopyWithoutCommit } from './edit.js';
import type { CommitOutcome, WorkCopy } from './workCopy.js';
import { markedSalt } from '../../core/model/saltMarks.js';

/** These tell the commits of `wn deploy` from people's edits. */
export const RELEASE_MARKS = ['release', 'forTag', 'afterTag'] as const;
export type ReleaseMark = (typeof RELEASE_MARKS)[number];

export interface ExactFile extends FileFacts {
  /** Returns the value of the body, and stores its blob if it needs one. Absent for a folder. */
  readonly store?: (replica: Replica) => Promise<Value>;
  /** The same value for a committed file, unless it must be stored first, as a text must. */
  readonly storedBody?: () => Value | undefined;
}

/** By path. A folder comes before its entries. */
export type ExactFiles = ReadonlyMap<string, ExactFile>;

/** What is below `folder` in a state, without that folder itself. */
export function exactFilesOf(state: FoldedState, folder: string): ExactFiles {
  const isFolder = folder === '' || state.view.entry(folder)?.type === 'folder';
  return exactFilesAt(state, isFolder ? state.view.walk(folder) : []);
}

export function exactFilesAt(state: FoldedState, entries: Iterable<ViewEntry>): ExactFiles {
  return new Map(
    Array.from(entries, (entry) => [
      entry.path,
      {
        ...fileFactsOf(state, entry),
        ...(entry.type !== 'folder' && {
          store: (replica) => bodyOf(replica, state, entry),
          storedBody: () => storedBodyOf(state, entry),
        }),
      } satisfies ExactFile,
    ]),
  );
}

/** A blob is only named, so its chunks needn't be in this copy. */
function storedBodyOf({ view }: FoldedState, { node, path }: ViewEntry): Value | undefined {
  const content = view.content(node);
  if (content.kind === 'blob') return encodeBlobRef(content.ref) as Value;
  if (content.kind === 'link') return content.target;
  return content.kind === 'bytes' && isStoredInline(path, content.bytes)
    ? content.bytes
    : undefined;
}

async function bodyOf(replica: Replica, state: FoldedState, entry: ViewEntry): Promise<Value> {
  const { node, path } = entry;
  const stored = storedBodyOf(state, entry);
  if (stored !== undefined) return stored;
  const shown = renderNode(state, node, path);
  const pieces = shown?.type === 'file' ? Array.from(shown.pieces(), (each) => each.slice()) : [];
  return storeExactContent(replica, path, Buffer.concat(pieces));
}

/**
 * Even a small file becomes a blob, because each temporary copy fetches all commits, and no blob. But
 * it must be able to read the ignore rules.
 */
export function isStoredInline(path: string, { byteLength }: Uint8Array): boolean {
  return byteLength === 0 || (baseName(path) === WN_IGNORE && byteLength <= WHOLE_INLINE_BYTES_MAX);
}

/** Returns the value of the body. */
export async function storeExactContent(
  replica: Replica,
  path: string,
  bytes: Uint8Array,
): Promise<Value> {
  if (isStoredInline(path, bytes)) return bytes;
  return encodeBlobRef(await replica.blobs.storeSoon(bytes, blobAt(replica, path))) as Value;
}

/** The present version of a file, on which the next one is stored. */
export function blobAt({ view }: Replica, path: string): BlobRef | null {
  const node = view.entry(path)?.node;
  return node === undefined ? null : view.blobOf(node);
}

export function isSameFile(a: FileFacts | undefined, b: FileFacts | undefined): boolean {
  return (
    a?.type === b?.type &&
    a?.hash === b?.hash &&
    a?.isExecutable === b?.isExecutable &&
    a?.isPrivate === b?.isPrivate
  );
}

export function differingPaths(a: ExactFiles, b: ExactFiles): readonly string[] {
  const paths = new Set([...a.keys(), ...b.keys()]);
  return [...paths].filter((path) => !isSameFile(a.get(path), b.get(path))).sort();
}

/**
 * Makes `paths` what `wanted` has there, in one change. A path that `wanted` lacks is deleted, with
 * all below it. `paths` is sorted. Throws `conflict` if only a strong commit may change one of them.
 */
export async function commitExactFiles(
  work: WorkCopy,
  wanted: ExactFiles,
  paths: readonly string[],
  message: string,
  mark: ReleaseMark = 'release',
): Promise<CommitOutcome> {
  const bodies = await storeBodies(work, wanted, paths);
  return work.change(message, (draft) => {
    draft.beginSaltWith(markedSalt(mark));
    draft.takesSecrets = true;
    fillExactFiles(work, draft, { wanted, paths }, bodies);
  });
}

export async function storeBodies(
  { replica, lockTimeoutMs }: WorkCopy,
  files: ExactFiles,
  paths: readonly string[],
): Promise<ReadonlyMap<string, Value | undefined>> {
  const bodies = new Map<string, Value | undefined>();
  await replica.transact(async () => {
    await replica.blobs.withSharedPacks(async () => {
      for (const path of paths) bodies.set(path, await files.get(path)?.store?.(replica));
    });
    await replica.flush(null);
  }, lockTimeoutMs);
  return bodies;
}

/** Adds the ops of `commitExactFiles`. */
export function fillExactFiles(
  work: WorkCopyWithoutCommit,
  draft: OpSink,
  { wanted, paths }: { readonly wanted: ExactFiles; readonly paths: readonly string[] },
  bodies: ReadonlyMap<string, Value | undefined>,
): void {
  const writer = new ExactWriter(work, draft);
  for (const path of paths) writer.write(path, wanted.get(path), bodies.get(path));
}

const RELEASE_FIRST = `make such files ordinary again with ${commandName('strong release')}`;

class ExactWriter {
  private readonly deleted = new Set<string>();
  /** The folders that this draft has made or found. */
  private readonly folders = new Map<string, NodeId>();

  constructor(
    private readonly work: WorkCopyWithoutCommit,
    private readonly draft: OpSink,
  ) {}

  write(path: string, file: ExactFile | undefined, body: Value | undefined): void {
    const { replica } = this.work;
    const entry = isBelowAnyFolder(path, this.deleted) ? null : replica.view.entry(path);
    const stays = entry !== null && entry.type === file?.type;
    if (entry !== null && !stays) {
      this.add(deleteOps(replica, path));
      this.deleted.add(path);
    }
    if (file === undefined) return;
    const attributes: readonly (readonly [number, Value | undefined])[] = [
      [ATTRIBUTE.private, file.isPrivate],
      [ATTRIBUTE.executable, file.isExecutable],
      [ATTRIBUTE.body, body],
      [ATTRIBUTE.format, file.type === 'file' ? 'whole' : undefined],
    ];
    const nodes = stays ? entry.united : [this.create(path, file.type)];
    for (const node of nodes) {
      const changed = attributes.filter(([attribute, value = false]) =>
        stays ? value !== (replica.view.attribute(node, attribute) ?? false) : value !== false,
      );
      this.add(
        changed.map(([attribute, value]) =>
          stays
            ? registerOverwriteOp(replica, node, [attribute], value)
            : registerWriteOp(replica, node, [attribute], value, undefined),
        ),
      );
    }
  }

  private create(path: string, type: NodeType): NodeId {
    const folder = parentPath(path);
    const parent = this.folders.get(folder) ?? this.findOrMakeFolder(folder);
    const node = this.draft.create(parent, baseName(path), type);
    if (type === 'folder') this.folders.set(path, node);
    return node;
  }

  private findOrMakeFolder(path: string): NodeId {
    const isMissing = path !== '' && this.work.replica.view.entry(path) === null;
    return isMissing ? this.create(path, 'folder') : foldersFor(this.work, this.draft, path);
  }

  private add(ops: readonly Op[]): void {
    addOpsUnlessOwned(this.draft, this.work.replica, ops, RELEASE_FIRST);
  }
}
