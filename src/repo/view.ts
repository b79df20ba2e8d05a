/**
 * Reads the folded state: worknodes by path, the entries of folders, fields, contents, and a hash
 * of everything. Changes nothing.
 */
import { Counts } from '../core/counts.js';
import { encodeCanonical, type Canonical } from '../core/encoding/canonical.js';
import { fromHex } from '../core/bytes.js';
import { hashEncoded, hasher, hashHex } from '../core/model/crypto.js';
import {
  rootNode,
  showId,
  type CommitId,
  type NodeId,
  type WorkspaceId,
} from '../core/model/ids.js';
import { ATTRIBUTE, type NodeType } from '../core/model/op.js';
import { displayNames, type ShownSibling, type Sibling } from '../crdt/names.js';
import { shownFieldAt, shownFields, type ShownField } from '../crdt/registry.js';
import type { Value } from '../crdt/value.js';
import { decodeBlobRef, type BlobRef, type Blobs } from './blobs/blobs.js';
import type { Fold } from './fold/fold.js';
import type { NodeRecord } from './fold/node.js';
import { isCreatedOrOwnedByStrongLog } from './fold/strong.js';
import type { History } from './history/history.js';
import { childrenNamed, childrenOf, type Child } from './index/children.js';
import type { Tables } from './index/tables.js';
import { liveOpsOnNode, type NodeOp } from './fold/nodeOps.js';
import { formerTexts, hasFormerTexts } from './index/formerTexts.js';
import { lowerBound, RecentCache } from '../core/collections.js';

/** A worknode as shown in its folder. */
export interface ViewEntry {
  readonly path: string;
  readonly name: string;
  readonly node: NodeId;
  readonly type: NodeType;
  /**
   * All worknodes that are shown as this entry: folders with the same name, or files with equal
   * bytes.
   */
  readonly united: readonly NodeId[];
}

export type NodeContent =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  | { readonly kind: 'blob'; readonly ref: BlobRef }
  | { readonly kind: 'link'; readonly target: string }
  | { readonly kind: 'folder' };

/** Lets a view of the past put a folder's children in place, or only those with one name. */
export type BeforeListing = (folder: NodeId, name?: string) => void;

const NAMES_CACHED_MIN = 256;

export class View {
  private readonly listed = new Map<string, readonly ShownSibling[]>();
  /** Cache of lookups by folder and name, for names that only one worknode has. */
  private readonly single = new RecentCache<string, ShownSibling>(NAMES_CACHED_MIN);
  /** The entries of folders, which each look-up of a worknode below them needs. */
  private readonly folders = new Map<NodeId, ViewEntry | null>();
  private shape = -1;
  private hasFormerTexts: boolean | null = null;

  private readonly tables: Tables;

  constructor(
    private readonly history: History,
    private readonly fold: Fold,
    private readonly blobs: Blobs,
    private readonly ws: WorkspaceId,
    private readonly beforeListing?: BeforeListing,
  ) {
    this.tables = history.tables;
  }

  get root(): NodeId {
    return rootNode(this.ws);
  }

  refresh(): void {
    this.hasFormerTexts = null;
    this.forgetFolders();
    this.single.clear();
  }

  /**
   * Clears the cached folder listings. Call it after file contents change, because files with the
   * same name show as one only while their contents are equal.
   */
  forgetFolders(): void {
    this.listed.clear();
    this.folders.clear();
  }

  /** Clears the cached folders after any folder has changed. */
  private forgetOld(): void {
    if (this.shape === this.fold.shape) return;
    this.refresh();
    this.shape = this.fold.shape;
  }

  record(node: NodeId): NodeRecord {
    return this.fold.node(node);
  }

  typeOf(node: NodeId): NodeType {
    return node === this.root ? 'folder' : (this.fold.node(node).created?.type ?? 'file');
  }

  /** The entries of a folder, which may unite several worknodes. */
  private list(united: readonly NodeId[]): readonly ShownSibling[] {
    for (const folder of united) this.beforeListing?.(folder);
    this.forgetOld();
    const name = nameOf(united);
    return this.listed.getOrInsertComputed(name, () =>
      this.withNames(united.flatMap((folder) => [...childrenOf(this.tables, folder)])),
    );
  }

  private withNames(children: readonly Child[]): readonly ShownSibling[] {
    return displayNames(children, (rivals) =>
      this.withContentKeys(rivals.map(({ node }) => this.sibling(node))),
    );
  }

  private sibling(node: NodeId): Sibling {
    const { created, placed, strong } = this.fold.node(node);
    return {
      node,
      fixed: strong !== null && isCreatedOrOwnedByStrongLog(strong),
      name: placed?.name ?? showId(node).slice(0, 10),
      type: created?.type ?? 'file',
      createdAt: created?.at ?? '',
      placedAt: placed?.at ?? '',
    };
  }

  /** Adds content keys to files that share a name. Others don't need them. */
  private withContentKeys(siblings: readonly Sibling[]): readonly Sibling[] {
    const counts = new Counts().addAll(siblings.map(({ name }) => name));
    return siblings.map((sibling) =>
      sibling.type === 'file' && counts.of(sibling.name) > 1
        ? { ...sibling, contentKey: this.contentKey(sibling.node) }
        : sibling,
    );
  }

  /** Entries of a folder, sorted by name. Null if there is no such folder. */
  children(path: string): readonly ViewEntry[] | null {
    const folder = path === '' ? [this.root] : this.foldersAt(path);
    return folder === null ? null : this.list(folder).map((shown) => entry(path, shown));
  }

  private foldersAt(path: string): readonly NodeId[] | null {
    const found = this.entry(path);
    return found === null || found.type !== 'folder' ? null : found.united;
  }

  /** The entry at a path; null if there is none. The root '' has no entry. */
  entry(path: string): ViewEntry | null {
    const slash = path.lastIndexOf('/');
    const parent = slash < 0 ? '' : path.slice(0, slash);
    const folder = slash < 0 ? [this.root] : this.foldersAt(parent);
    const shown = folder === null ? undefined : this.named(folder, path.slice(slash + 1));
    return shown === undefined ? null : entry(parent, shown);
  }

  /** Finds one name without listing the whole folder, unless the name is ambiguous. */
  private named(folder: readonly NodeId[], name: string): ShownSibling | undefined {
    this.forgetOld();
    const united = nameOf(folder);
    if (this.listed.has(united) || name.includes('~')) {
      const all = this.list(folder);
      const found = all[lowerBound(all.length, (at) => (all[at]?.name ?? '') < name)];
      return found?.name === name ? found : undefined;
    }
    const known = this.single.get(`${united}/${name}`);
    if (known !== undefined) return known;
    const children = this.childrenNamed(folder, name);
    const found = this.withNames(children).find((shown) => shown.name === name);
    if (children.length === 1 && found !== undefined) this.single.set(`${united}/${name}`, found);
    return found;
  }

  /** Worknodes with this name in the folder at a path, even if shown with a suffix. */
  namedIn(path: string, name: string): readonly NodeId[] {
    const folder = path === '' ? [this.root] : (this.foldersAt(path) ?? []);
    return this.childrenNamed(folder, name).map(({ node }) => node);
  }

  private childrenNamed(folders: readonly NodeId[], name: string): readonly Child[] {
    for (const folder of folders) this.beforeListing?.(folder, name);
    return folders.flatMap((folder) => childrenNamed(this.tables, folder, name));
  }

  /** The entry that shows a worknode. Null if it isn't visible. */
  entryOf(node: NodeId): ViewEntry | null {
    if (node === this.root) return null;
    const { placed, shown } = this.fold.node(node);
    if (!shown || placed === null) return null;
    this.forgetOld();
    const above = this.folders.getOrInsertComputed(placed.parent, () =>
      this.entryOf(placed.parent),
    );
    // Only a malicious op puts a worknode into a file or a link. It isn't shown anywhere.
    if (above === null ? placed.parent !== this.root : above.type !== 'folder') return null;
    const folder = above === null ? [this.root] : above.united;
    const simple = this.named(folder, placed.name);
    const sibling = simple?.united.includes(node)
      ? simple
      : this.list(folder).find((each) => each.united.includes(node));
    return sibling === undefined ? null : entry(above?.path ?? '', sibling);
  }

  pathOf(node: NodeId): string | null {
    return node === this.root ? '' : (this.entryOf(node)?.path ?? null);
  }

  /** Every entry below a folder, sorted by name, parents before children. */
  *walk(path = ''): Iterable<ViewEntry> {
    const waiting = this.children(path)?.toReversed() ?? [];
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      yield next;
      if (next.type !== 'folder') continue;
      for (const shown of this.list(next.united).toReversed())
        waiting.push(entry(next.path, shown));
    }
  }

  /** The user's fields of a worknode by name. Names of nested fields are joined with dots. */
  fields(node: NodeId): ReadonlyMap<string, ShownField> {
    const fields = new Map<string, ShownField>();
    for (const field of shownFields(this.fold.node(node).fields)) {
      if (typeof field.path[0] === 'string') fields.set(field.path.join('.'), field);
    }
    return fields;
  }

  /** The live ops on a worknode, newest first. */
  latestOps(node: NodeId): Iterable<NodeOp> {
    const { tables, history, fold } = this;
    return liveOpsOnNode({ tables, history, fold }, node, 'newest first');
  }

  attribute(node: NodeId, attribute: number): Value | undefined {
    return shownFieldAt(this.fold.node(node).fields, [attribute])?.value;
  }

  /**
   * The text of a worknode. If the strong log set its body, returns that instead of the document's
   * text.
   */
  text(node: NodeId): string {
    const body = this.strongText(node);
    if (body !== null) return body;
    return this.fold.documents.text(node, this.fold.node(node).document);
  }

  /**
   * The text that the strong log set as a file's body, or the value that replaced it since. Null if
   * the strong log never set it.
   */
  strongText(node: NodeId): string | null {
    const { strong, created } = this.fold.node(node);
    if (strong === null || created?.type !== 'file') return null;
    const body = this.attribute(node, ATTRIBUTE.body);
    return typeof body === 'string' ? body : null;
  }

  /** The content of a worknode's file, before fields and line ends are added. */
  content(node: NodeId): NodeContent {
    const type = this.typeOf(node);
    if (type === 'folder') return { kind: 'folder' };
    const body = this.attribute(node, ATTRIBUTE.body);
    if (type === 'file' && typeof body === 'string') return { kind: 'text', text: body };
    if (type === 'symlink') return { kind: 'link', target: typeof body === 'string' ? body : '' };
    if (this.attribute(node, ATTRIBUTE.format) !== 'whole' || body === undefined) {
      return { kind: 'text', text: this.text(node) };
    }
    if (body instanceof Uint8Array) return { kind: 'bytes', bytes: body };
    const ref = decodeBlobRef(body);
    return ref === null ? { kind: 'bytes', bytes: new Uint8Array() } : { kind: 'blob', ref };
  }

  /** Worknodes have equal keys if their files have equal bytes. */
  private contentKey(node: NodeId): string {
    return hashHex('wn/view/1', encodeCanonical([this.contentParts(node), this.fieldParts(node)]));
  }

  private contentParts(node: NodeId): Canonical {
    const content = this.content(node);
    switch (content.kind) {
      case 'text':
        return ['text', content.text];
      case 'bytes':
        return ['bytes', content.bytes];
      case 'blob':
        return ['blob', fromHex(content.ref.hash)];
      case 'link':
        return ['link', content.target];
      case 'folder':
        return ['folder'];
    }
  }

  private fieldParts(node: NodeId): Canonical {
    return shownFields(this.fold.node(node).fields)
      .filter(({ path, value }) => path[0] !== ATTRIBUTE.body && value !== undefined)
      .map(({ path, value }): Canonical => [path, value ?? null]);
  }

  /** Heads of the frontier, in byte order. */
  frontier(): readonly CommitId[] {
    return this.history
      .allLogs()
      .flatMap((log) => {
        if (log.folded < log.firstSeq) return [];
        return this.history.record({ log: this.history.logIdOf(log), seq: log.folded })?.id ?? [];
      })
      .sort();
  }

  /**
   * Number of stored commits that aren't folded: pending ones, and those that need a newer program.
   */
  waiting(): { readonly pending: number; readonly held: number } {
    let pending = 0;
    let held = 0;
    for (const log of this.history.allLogs()) {
      pending += log.stored.seq - log.folded;
      held += log.held;
    }
    return { pending, held };
  }

  /** The texts that a document showed before incomplete commits got their content. Usually none. */
  formerTexts(node: NodeId): readonly string[] {
    this.hasFormerTexts ??= hasFormerTexts(this.tables);
    return this.hasFormerTexts ? formerTexts(this.tables, node) : [];
  }

  /**
   * Hash of everything visible. Equal frontiers and groups give equal hashes. The cost grows with
   * the size of the tree.
   */
  hash(): string {
    const all = hasher('wn/view/1');
    for (const shown of this.walk()) {
      const { path, node, type } = shown;
      const value = [path, fromHex(node), type, this.contentParts(node), this.fieldParts(node)];
      all.update(hashEncoded('wn/view/1', value));
    }
    return all.hex();
  }

  /** Null unless the worknode's content is a blob. Doesn't compute a text. */
  blobOf(node: NodeId): BlobRef | null {
    const isWhole = this.attribute(node, ATTRIBUTE.format) === 'whole';
    return isWhole ? decodeBlobRef(this.attribute(node, ATTRIBUTE.body) ?? null) : null;
  }

  /** Checks that all of a blob's chunks are here. */
  holdsBlob(ref: BlobRef): boolean {
    const chunks = this.blobs.chunksOf(ref);
    return chunks?.every((chunk) => this.blobs.holds(chunk)) ?? false;
  }

  /** The bytes of a blob. Null if a part is missing here. */
  blob(ref: BlobRef): Uint8Array | null {
    return this.blobs.load(ref);
  }

  /** See `Blobs.pieces`. Throws `damage`, possibly only after the last piece. */
  blobPieces(ref: BlobRef, buffer?: Uint8Array): Iterable<Uint8Array> {
    return this.blobs.pieces(ref, buffer);
  }
}

/** Cache key for united worknodes, usually a single one. */
function nameOf(united: readonly NodeId[]): string {
  return united.length > 1 ? united.join() : (united[0] ?? '');
}

function entry(parent: string, { name, node, type, united }: ShownSibling): ViewEntry {
  return { path: parent === '' ? name : `${parent}/${name}`, name, node, type, united };
}
