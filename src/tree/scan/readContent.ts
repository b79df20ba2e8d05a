/**
 * Reads a changed file in the form that a commit keeps: text, a link's target, or a whole content,
 * whose blob is stored here. `record.ts` makes the operations.
 */
import type { Canonical } from '../../core/encoding/canonical.js';
import { hashHex } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { hasSqliteHeader, mayBeDatabaseSize } from '../../core/sqliteFiles.js';
import { pathKey } from '../../crdt/registry.js';
import { encodeBlobRef, type BlobOutline, type ChunkSpan } from '../../repo/blobs/api.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import { classifyContent } from '../text/content.js';
import { isInOtherEncoding } from '../../core/text/encodings.js';
import { decodeText, encodeText, type EolAndBom } from '../../core/text/textForm.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { hiddenTextVersions, isFileWithoutStrongState } from '../text/contentSides.js';
import { isMergeableText } from '../text/mergeBytes.js';
import { fieldsShown, fileHash, renderDocumentAtPath, textFormOf } from '../text/renderFile.js';
import { hasHadWholeText, isStoredWhole } from '../text/rewrites.js';
import type { ScanSecrets } from './scanSecrets.js';
import type { ScannedItem } from './scan.js';
import { filesThatShowWrites, hasSameStat } from './showsWrites.js';
import type { Schema } from '../fields/schema.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { orNull, pathFaultOrThrow, WnError } from '../../core/errors.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { UserText } from '../../core/phrase.js';
import { NO_PROGRESS } from '../../core/progress.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

/** Larger contents are stored as a blob instead of in the op itself. */
export const WHOLE_INLINE_BYTES_MAX = 16 * 1024;
/** A longer text is stored as a blob if the strong log sets it or has set it. */
export const STRONG_TEXT_BYTES_MAX = 192 * 1024;

interface Reading {
  readonly replica: Replica;
  readonly dir: WorkDir;
  readonly schema: Schema;
  readonly draft: OpSink;
  readonly refused: HeldPath[];
  /** True for a new large file whose stat would show a write during the reading. */
  readonly mayReadOnce: (item: ScannedItem) => boolean;
}

interface WithRivals {
  /**
   * Set if the save replaces only the version on disk, and leaves a conflict of whole versions open. It
   * has the rivals that were stored as text so far.
   */
  readonly hiddenRivals?: readonly Canonical[];
}

export type ScannedContent =
  | ({ readonly kind: 'text'; readonly text: string; readonly form: EolAndBom } & WithRivals)
  /** `isEncoded`: a known text was rewritten, or saved in another encoding than UTF-8. It may still merge. */
  | ({
      readonly kind: 'whole';
      readonly value: Canonical;
      readonly isEncoded: boolean;
    } & WithRivals)
  | { readonly kind: 'link'; readonly target: string };

/** Reads and classifies a file; null if it can't be read any more, or has changed meanwhile. */
export function readScannedContent(
  reading: Reading,
  item: ScannedItem,
  node: NodeId | null,
): ScannedContent | null | Promise<ScannedContent | null> {
  const { dir } = reading;
  if (item.type === 'symlink') {
    const target = dir.readLink(item.path);
    return target === null ? null : { kind: 'link', target };
  }
  if (item.stat.size > TEXT_BYTES_MAX) return storeLargeFile(reading, item, node);
  const bytes = readUnchanged(reading, item);
  return bytes && contentOf(reading, item.path, bytes, node);
}

/**
 * Reads a file that the scan has left to the commit, and returns the item with its hash. Null if the
 * file is refused. `formerHash` is that of a deleted file which may be back.
 */
export function readNewFile(
  reading: Reading & { readonly secrets: ScanSecrets },
  item: ScannedItem,
  formerHash?: string,
): { readonly item: ScannedItem; readonly bytes: Uint8Array } | null {
  const { path, type, stat } = item;
  const bytes = readUnchanged(reading, item);
  if (bytes === null) return null;
  const hash = fileHash(bytes);
  const refusal = hash === formerHash ? null : reading.secrets.afterReading(item, bytes);
  if (refusal === null) return { item: { path, type, stat, hash }, bytes };
  reading.refused.push(refusal);
  return null;
}

function readUnchanged(reading: Reading, item: ScannedItem): Uint8Array | null {
  const { dir } = reading;
  try {
    // A transaction can keep the size, and come within the same tick of the disk's clock.
    const bytes = item.bytes && !hasSqliteHeader(item.bytes) ? item.bytes : dir.read(item.path);
    if (bytes === null || (hasSqliteHeader(bytes) && fileHash(bytes) !== item.hash))
      return refuse(reading, item, CHANGED);
    return hasChanged(dir, item) ? refuse(reading, item, CHANGED) : bytes;
  } catch (error) {
    if (!(error instanceof WnError)) throw error;
    return refuse(reading, item, 'can’t be read');
  }
}

/** A promise only for a content whose blob has to be stored. */
export function contentOf(
  reading: Reading,
  path: string,
  bytes: Uint8Array,
  node: NodeId | null,
): ScannedContent | Promise<ScannedContent> {
  const { replica, schema } = reading;
  const isTooLong = bytes.byteLength > STRONG_TEXT_BYTES_MAX && isTextWrittenWhole(reading, node);
  const merge = isTooLong ? 'whole' : schema.mergeOf(path);
  const kind = classifyContent(path, bytes, merge, () => hasText(replica, node));
  const decoded = kind === 'text' ? decodeText(bytes) : null;
  if (decoded?.ok !== true) {
    const isEncoded = node !== null && isInOtherEncoding(bytes);
    const content = wholeContent(replica, bytes, node, isEncoded);
    const isText = isEncoded && !reading.draft.whole && isMergeableText(path, schema, bytes);
    return isText ? withRivals(replica, { node, path }, content) : content;
  }
  const { text, eol, bom } = decoded;
  const asText = { kind: 'text', text, form: { eol, bom } } as const;
  if (node === null || reading.draft.whole) return asText;
  const file = { node, path };
  if (isStoredWhole(replica, schema, file, text))
    return withRivals(replica, file, wholeContent(replica, bytes, node, true));
  return hasHadWholeText(replica, node) ? withRivals(replica, file, asText) : asText;
}

function wholeContent(
  replica: Replica,
  bytes: Uint8Array,
  node: NodeId | null,
  isEncoded: boolean,
): ScannedContent | Promise<ScannedContent> {
  if (bytes.byteLength <= WHOLE_INLINE_BYTES_MAX) return { kind: 'whole', value: bytes, isEncoded };
  return wholeContentValue(replica, bytes, node).then((value) => ({
    kind: 'whole',
    value,
    isEncoded,
  }));
}

async function withRivals(
  replica: Replica,
  { node, path }: { readonly node: NodeId; readonly path: string },
  content: ScannedContent | Promise<ScannedContent>,
): Promise<ScannedContent> {
  const saved = await content;
  if (!isFileWithoutStrongState(replica, node)) return saved;
  const hiddenRivals: Canonical[] = [];
  for (const hidden of hiddenTextVersions(replica, node)) {
    const { text } = renderDocumentAtPath(hidden, path, fieldsShown(replica, node));
    hiddenRivals.push(
      await wholeContentValue(replica, encodeText(text, textFormOf(replica, node)), node),
    );
  }
  return saved.kind === 'link' ? saved : { ...saved, hiddenRivals };
}

/** An empty file doesn't count, since a build empties its output before it writes. */
function hasText(replica: Replica, node: NodeId | null): boolean {
  if (node === null) return false;
  const content = replica.view.content(node);
  return content.kind === 'text' ? content.text !== '' : hasHadWholeText(replica, node);
}

/**
 * Returns the function with which the scan of a commit reads a large tracked file. The commit then
 * reads only the new chunks again. It does so only if a write meanwhile would show in the file's stat.
 */
export function outlineReader({ replica, dir }: Pick<Reading, 'replica' | 'dir'>) {
  return ({ node, path, stamp }: TreeEntry, stat: FileStat): BlobOutline | undefined => {
    // Cutting would be wasted on a file that is probably unchanged, such as one that `wn` just wrote.
    if (stamp?.mtimeMs === stat.mtimeMs || stamp?.ctimeMs === stat.ctimeMs) return undefined;
    const earlier = replica.view.blobOf(node);
    const nowMs = replica.ports.clock.wallMs();
    if (earlier === null || !filesThatShowWrites(dir, [{ path, stat }], nowMs).has(path))
      return undefined;
    const outline = orNull(() => replica.blobs.outline(dir.readPieces(path), stat.size, earlier));
    return outline !== null && hasSameStat(dir, { path, stat }) ? outline : undefined;
  };
}

/** Returns `Reading.mayReadOnce`. It asks for all new files together, since that may start a program. */
export function readOnceTest(
  { replica, dir }: Pick<Reading, 'replica' | 'dir'>,
  added: readonly ScannedItem[],
): Reading['mayReadOnce'] {
  let paths: ReadonlySet<string> | undefined;
  return (item) =>
    item.assumeHash !== undefined &&
    (paths ??= filesThatShowWrites(dir, added, replica.ports.clock.wallMs())).has(item.path);
}

async function storeLargeFile(
  reading: Reading,
  item: ScannedItem,
  node: NodeId | null,
): Promise<ScannedContent | null> {
  const { dir } = reading;
  const { blobs, view, progress } = reading.replica;
  const { path, stat } = item;
  const readChunk = (chunk: ChunkSpan): Uint8Array => {
    const bytes = dir.read(path, chunk.length, chunk.start);
    if (bytes !== null && hashHex('wn/blob/1', bytes) === chunk.hash) return bytes;
    throw new WnError('busy', `'${path}' ${CHANGED}`, { ofPath: CHANGED });
  };
  const readsOnce = reading.mayReadOnce(item);
  // Checks before, too, so that a file which is still being written doesn't fill the repository. The
  // first of two readings gives its writer the time to show.
  if (!readsOnce) void item.hash;
  if (hasChanged(dir, item)) return refuse(reading, item, CHANGED);
  try {
    const earlier = node === null ? null : view.blobOf(node);
    // On a disk that is nearly full, only the outline shows whether the new chunks fit.
    const outline =
      item.outline ??
      (blobs.hasRoomFor(stat.size)
        ? undefined
        : blobs.outline(dir.readPieces(path), stat.size, earlier));
    const ref = await (outline === undefined
      ? blobs.store(dir.readPieces(path), stat.size, progress, earlier)
      : blobs.storeOutlined(outline, progress, readChunk));
    if (readsOnce && ref.size === stat.size && hasSameStat(dir, item)) item.assumeHash?.(ref.hash);
    if (hasChanged(dir, item) || ref.hash !== item.hash) return refuse(reading, item, CHANGED);
    return { kind: 'whole', value: encodeBlobRef(ref), isEncoded: false };
  } catch (error) {
    return refuse(reading, item, pathFaultOrThrow(error));
  }
}

const CHANGED = 'changed while it was read; commit again';

function hasChanged(dir: WorkDir, { path, stat }: ScannedItem): boolean {
  if (mayBeDatabaseSize(stat.size) && orNull(() => dir.whyInconsistent(path)) !== null) return true;
  const now = dir.stat(path);
  return now?.mtimeMs !== stat.mtimeMs || now.size !== stat.size;
}

function refuse({ refused }: Reading, { path }: ScannedItem, why: UserText): null {
  refused.push(heldPath(why === CHANGED ? 'changing' : 'unreadable', path, why));
  return null;
}

/**
 * The value of the body for a content of `node` that doesn't merge. Stores its blob if it needs one.
 * Null stands for a new file. A commit doesn't read its blob, so it can go on while the disk works.
 */
export async function wholeContentValue(
  { blobs, view }: Replica,
  bytes: Uint8Array,
  node: NodeId | null,
): Promise<Canonical> {
  if (bytes.byteLength <= WHOLE_INLINE_BYTES_MAX) return bytes;
  return encodeBlobRef(
    await (node === null
      ? blobs.storeSoon(bytes)
      : blobs.store([bytes], bytes.byteLength, NO_PROGRESS, view.blobOf(node))),
  );
}

/**
 * Whether a text is written as one value. Text that the strong log sets, or has set before, doesn't
 * merge.
 */
export function isTextWrittenWhole(
  { replica, draft }: Pick<Reading, 'replica' | 'draft'>,
  node: NodeId | null,
): boolean {
  if (draft.whole || node === null) return draft.whole;
  return replica.view.record(node).strong?.fields.has(pathKey(BODY_FIELD_PATH)) === true;
}
