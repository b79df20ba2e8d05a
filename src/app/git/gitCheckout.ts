/** Writes the trees of a Git repository to a folder, one after the other, for an import. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { RecentCache } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { printText, type UserText } from '../../core/phrase.js';
import { errnoOf } from '../../node/disk/faults.js';
import type { GitEntry, GitRepositoryReader } from '../../node/readGit.js';
import { SYSTEM } from '../../node/system/current.js';
import {
  whyUnsafePath,
  whyUnsafeName,
  whyBadLinkTarget,
  whyOutsideLink,
  joinPath,
  splitPath,
} from '../../tree/paths/names.js';
import type { GitAttributes } from './gitAttributes.js';
import { GitFileCheckout, type WriteOutcome } from './gitFileWriter.js';

export interface CheckedOutFile {
  readonly path: string;
  readonly id: string;
  /** Null if the file was written. */
  readonly whyMissing: string | null;
}

export interface GitWarning {
  readonly path: string;
  readonly why: string;
}

/** A line of `.gitattributes` that makes a checkout differ from what Git stores. */
const CONVERTING = /^[ \t]*[^#\s].*[ \t](filter=|working-tree-encoding=|eol=crlf|ident(\s|$))/m;
const NOT_APPLIED =
  'its filters and conversions need the program git, so files are as Git stores them; install Git, and import again';

export const OLDER_VERSIONS_MISSING = 'older versions are missing from the history: ';

/** In place of an id, for a path whose name or kind rules out every version. */
const ALL_VERSIONS = '*';

const TREES_CACHED_MIN = 256;

/** The ids of blobs, by path. */
type Blobs = ReadonlyMap<string, string>;

export class GitTreeCheckout {
  /** The files that were written as plain text, each with the filter that encrypts it in Git. */
  readonly decrypted = new Map<string, string>();
  private tree: string | null = null;
  private readonly writer: GitFileCheckout;
  /** The versions that are missing or need a warning, by path and then by the blob's id. */
  private readonly problems = new Map<string, Map<string, WriteOutcome>>();
  private readonly attributeFilesByTree = new Map<string, Blobs>();
  /** Identifies the `.gitattributes` files that the files on the disk were written with. */
  private attributesKey: string | null = null;
  /** The files and links that the running `switchTo` has written. */
  private changed: string[] = [];
  private newestBlobs: Blobs | null = null;
  /** A tree is read for its attributes, as the new one of a commit, and as the old one of a later commit. */
  private readonly trees = new RecentCache<string, readonly GitEntry[]>(TREES_CACHED_MIN);

  constructor(
    private readonly git: GitRepositoryReader,
    /** Null without the program `git`. */
    private readonly attributes: GitAttributes | null,
    private readonly root: string,
    /** The tree of the last call of `switchTo`. */
    private readonly newestTree: string | null,
    /** Gets each path that is made, replaced or removed. */
    private readonly onChange: (path: string) => void,
  ) {
    this.writer = new GitFileCheckout(git, attributes);
  }

  /**
   * Writes only what differs from the previous tree. Null is the empty tree. `top` is the tree of
   * the whole repository, whose attributes also apply to a subfolder. Returns the paths of the
   * files and links that it has written.
   */
  async switchTo(tree: string | null, top: string): Promise<readonly string[]> {
    this.changed = [];
    const files = await this.attributeFiles(top, splitPath(this.git.subfolder));
    const key = JSON.stringify([...files]);
    if (key !== this.attributesKey) {
      await this.loadAttributes(files, top);
      this.attributesKey = key;
      // Other attributes can change a file whose blob is the same.
      await this.update('', this.tree, null);
      this.tree = null;
    }
    await this.update('', this.tree, tree);
    this.tree = tree;
    return this.changed;
  }

  /** Notes that an older version which `switchTo` has written didn't get into the workspace. */
  markMissing(path: string, reason: UserText): void {
    const why = printText(reason);
    this.record(path, why, { warning: OLDER_VERSIONS_MISSING + why });
  }

  /** The files, links and submodules of the current tree. */
  async *files(folder = '', tree = this.tree): AsyncGenerator<CheckedOutFile> {
    for (const entry of await this.entries(tree)) {
      const path = joinPath(folder, entry.name);
      const whyMissing =
        whySkipped(entry, path) ?? this.problems.get(path)?.get(entry.id)?.whyMissing ?? null;
      if (entry.kind === 'folder' && whyMissing === null) yield* this.files(path, entry.id);
      else yield { path, id: entry.id, whyMissing };
    }
  }

  /** What came in unconverted, and older versions that are missing. `files` has the newest ones. */
  async warnings(): Promise<readonly GitWarning[]> {
    const all: GitWarning[] = [];
    for (const [path, versions] of this.problems) {
      const reasons = new Set<string>();
      for (const [id, { warning, whyMissing }] of versions) {
        if (warning !== undefined) reasons.add(warning);
        if (whyMissing !== undefined && !(await this.isNewest(path, id)))
          reasons.add(OLDER_VERSIONS_MISSING + whyMissing);
      }
      for (const why of reasons) all.push({ path, why });
    }
    return all;
  }

  private async isNewest(path: string, id: string): Promise<boolean> {
    if (this.newestBlobs === null) {
      const blobs = new Map<string, string>();
      for await (const file of this.files('', this.newestTree)) blobs.set(file.path, file.id);
      this.newestBlobs = blobs;
    }
    return id === ALL_VERSIONS ? this.newestBlobs.has(path) : this.newestBlobs.get(path) === id;
  }

  /** The `.gitattributes` files in `tree` that can apply to its folder with the path `names`. */
  private async attributeFiles(tree: string, names: readonly string[]): Promise<Blobs> {
    const key = [tree, ...names].join('/');
    const known = this.attributeFilesByTree.get(key);
    if (known !== undefined) return known;
    const files = new Map<string, string>();
    for (const entry of await this.entries(tree)) {
      const { name, id, kind } = entry;
      if (kind !== 'folder') {
        if (name === '.gitattributes' && (kind === 'file' || kind === 'executable'))
          files.set(name, id);
      } else if (names.length > 0 ? name === names[0] : whySkipped(entry, name) === null) {
        for (const [path, blob] of await this.attributeFiles(id, names.slice(1)))
          files.set(joinPath(name, path), blob);
      }
    }
    this.attributeFilesByTree.set(key, files);
    return files;
  }

  private async loadAttributes(files: Blobs, top: string): Promise<void> {
    const contents = new Map<string, Buffer>();
    for (const [path, id] of files) contents.set(path, await this.readBlob(id));
    if (this.attributes !== null)
      return this.attributes.load(contents, top.length === 64 ? 'sha256' : 'sha1');
    const local = join(this.git.gitFolder, 'info/attributes');
    if (fs.existsSync(local)) contents.set('.git/info/attributes', fs.readFileSync(local));
    for (const [path, content] of contents)
      if (CONVERTING.test(content.toString())) this.record(path, '', { warning: NOT_APPLIED });
  }

  private record(path: string, id: string, outcome: WriteOutcome): void {
    if (outcome.decryptedBy !== undefined) this.decrypted.set(path, outcome.decryptedBy);
    const versions = this.problems.get(path) ?? new Map<string, WriteOutcome>();
    if ((outcome.warning ?? outcome.whyMissing) === undefined) versions.delete(id);
    else this.problems.set(path, versions.set(id, outcome));
  }

  private async readBlob(id: string): Promise<Buffer> {
    const pieces: Uint8Array[] = [];
    await this.git.readBlob(id, (piece) => pieces.push(piece));
    return Buffer.concat(pieces);
  }

  private async entries(tree: string | null): Promise<readonly GitEntry[]> {
    if (tree === null) return [];
    const entries = this.trees.get(tree) ?? (await this.git.readTree(tree));
    this.trees.set(tree, entries);
    return entries;
  }

  private writable(folder: string, listed: readonly GitEntry[]): Map<string, GitEntry> {
    const entries = listed.map((entry) => [joinPath(folder, entry.name), entry] as const);
    if (entries.some(([path]) => path === '.wn')) {
      throw new WnError(
        'invalid',
        'the Git repository has a folder .wn, where wn keeps its own data',
        {
          safe: 'nothing was imported',
          hint: 'rename it in the history first, or copy the files alone',
        },
      );
    }
    return new Map(entries.filter(([path, entry]) => whySkipped(entry, path) === null));
  }

  private async update(folder: string, from: string | null, to: string | null): Promise<void> {
    const [older, newer] = [await this.entries(from), await this.entries(to)];
    const [before, changed] = [this.writable(folder, without(older, newer)), without(newer, older)];
    const after = this.writable(folder, changed);
    for (const entry of changed) {
      const path = joinPath(folder, entry.name);
      if (!after.has(path))
        this.record(path, ALL_VERSIONS, { whyMissing: whySkipped(entry, path)! });
    }
    // Removes old files first. On a case-insensitive disk, removing `a` later would delete the file
    // that was just written as `A`.
    for (const path of before.keys()) if (!after.has(path)) this.remove(path);
    for (const [path, entry] of after) {
      const old = before.get(path);
      const file = join(this.root, path);
      // Checks the disk, not the old tree. On a case-insensitive disk, a symlink `A` may occupy the
      // path of the folder `a`, and writes through it could leave the workspace.
      const isFolder = fs.lstatSync(file, { throwIfNoEntry: false })?.isDirectory() === true;
      if (entry.kind !== 'folder' || !isFolder) this.remove(path);
      if (entry.kind === 'folder') {
        if (!isFolder) fs.mkdirSync(file);
        await this.update(path, isFolder && old?.kind === 'folder' ? old.id : null, entry.id);
        continue;
      }
      const isNewest = (): Promise<boolean> => this.isNewest(path, entry.id);
      const outcome = await (entry.kind === 'link'
        ? this.writeLink(path, entry)
        : this.writer.write(file, { path, entry, isNewest }));
      this.record(path, entry.id, outcome);
      if (outcome.whyMissing === undefined) this.changed.push(path);
    }
  }

  /** Also comes before each write. */
  private remove(path: string): void {
    fs.rmSync(join(this.root, path), { force: true, recursive: true });
    this.onChange(path);
  }

  private async writeLink(path: string, { id }: GitEntry): Promise<WriteOutcome> {
    const target = (await this.readBlob(id)).toString();
    const outside = whyOutsideLink(path, target);
    const whyMissing = outside === null ? whyBadLinkTarget(target) : `it is ${outside}`;
    if (whyMissing !== null) return { whyMissing };
    try {
      fs.symlinkSync(target, join(this.root, path));
      return {};
    } catch (error) {
      // Windows without its developer mode, and disks with FAT.
      if (!['EPERM', 'ENOTSUP', 'ENOSYS'].includes(errnoOf(error) ?? '')) throw error;
      return { whyMissing: 'it is a symlink, which can’t be made here' };
    }
  }
}

/** The entries that `others` lacks, or has with another content. */
function without(entries: readonly GitEntry[], others: readonly GitEntry[]): readonly GitEntry[] {
  const byName = new Map(others.map((other) => [other.name, other]));
  return entries.filter(({ name, id, kind }) => {
    const other = byName.get(name);
    return other?.id !== id || other.kind !== kind;
  });
}

/** Names such as `..` and `.git` must never reach the disk. */
function whySkipped({ name, kind }: GitEntry, path: string): string | null {
  if (kind === 'submodule') return 'it is a submodule';
  if (SYSTEM.files.hasDriveLetters && name.includes(':'))
    return 'the name holds a colon (a stream of a file on Windows)';
  // Bytes that aren't UTF-8 were decoded as the replacement character.
  const why = name.includes('\ufffd')
    ? 'is not valid Unicode'
    : (whyUnsafeName(name) ?? whyUnsafePath(path));
  return why === null ? null : `the name ${why}`;
}
