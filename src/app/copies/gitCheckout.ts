/** Writes the trees of a Git repository to a folder, one after the other, for an import. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { WnError } from '../../core/errors.js';
import type { GitEntry, GitSource } from '../../node/readGit.js';
import { badPath, badName, badTarget, joinPath } from '../../tree/paths/names.js';

export interface GitFile {
  readonly path: string;
  /** Null if the file was written. */
  readonly whyMissing: string | null;
}

/** The text that Git stores in place of a large file (git-lfs, docs/spec.md). */
const LFS_POINTER =
  /^version https:\/\/git-lfs\.github\.com\/spec\/v1\noid sha256:([0-9a-f]{64})\nsize \d+\n$/;
const LFS_POINTER_BYTES_MAX = 1024;

export class GitCheckout {
  private tree: string | null = null;
  /** Why the content of a blob couldn't be written, by the blob's id. */
  private readonly unwritable = new Map<string, string>();

  constructor(
    private readonly git: GitSource,
    private readonly root: string,
  ) {}

  /** Writes only what differs from the previous tree. Null is the empty tree. */
  async switchTo(tree: string | null): Promise<void> {
    await this.update('', this.tree, tree);
    this.tree = tree;
  }

  /** The files, links and submodules of the current tree. */
  async *files(folder = '', tree = this.tree): AsyncGenerator<GitFile> {
    for (const entry of await this.entries(tree)) {
      const path = joinPath(folder, entry.name);
      const whyMissing = whySkipped(entry, path) ?? this.unwritable.get(entry.id) ?? null;
      if (entry.kind === 'folder' && whyMissing === null) yield* this.files(path, entry.id);
      else yield { path, whyMissing };
    }
  }

  private async entries(tree: string | null): Promise<readonly GitEntry[]> {
    return tree === null ? [] : this.git.readTree(tree);
  }

  private async writable(folder: string, tree: string | null): Promise<Map<string, GitEntry>> {
    const entries = (await this.entries(tree)).map(
      (entry) => [joinPath(folder, entry.name), entry] as const,
    );
    if (entries.some(([path]) => path === '.wn')) {
      throw new WnError(
        'invalid',
        'the Git repository has a folder .wn, where wn keeps its own data',
        {
          hint: 'nothing was imported; rename it in the history first, or copy the files alone',
        },
      );
    }
    return new Map(entries.filter(([path, entry]) => whySkipped(entry, path) === null));
  }

  private async update(folder: string, from: string | null, to: string | null): Promise<void> {
    const before = await this.writable(folder, from);
    const after = await this.writable(folder, to);
    // Removes first: where names ignore case, a renamed file has the same place as before.
    for (const path of before.keys()) if (!after.has(path)) remove(join(this.root, path));
    for (const [path, entry] of after) {
      const old = before.get(path);
      if (old?.id === entry.id && old.kind === entry.kind) continue;
      const file = join(this.root, path);
      // Asks the disk, since a link named `A` may be in the place of the folder `a`, and lead outside.
      const isFolder = fs.lstatSync(file, { throwIfNoEntry: false })?.isDirectory() === true;
      if (entry.kind !== 'folder' || !isFolder) remove(file);
      if (entry.kind === 'folder') {
        if (!isFolder) fs.mkdirSync(file);
        await this.update(path, isFolder && old?.kind === 'folder' ? old.id : null, entry.id);
      } else if (entry.kind === 'link') await this.writeLink(file, entry);
      else await this.writeFile(file, entry);
    }
  }

  private async writeLink(file: string, { id }: GitEntry): Promise<void> {
    const pieces: Uint8Array[] = [];
    await this.git.readBlob(id, (piece) => pieces.push(piece));
    const target = Buffer.concat(pieces).toString();
    const why = badTarget(target);
    if (why === null) fs.symlinkSync(target, file);
    else this.unwritable.set(id, why);
  }

  private async writeFile(file: string, { id, kind }: GitEntry): Promise<void> {
    const mode = kind === 'executable' ? 0o777 : 0o666;
    const fd = fs.openSync(file, 'wx', mode);
    try {
      await this.git.readBlob(id, (piece) => fs.writeFileSync(fd, piece));
    } finally {
      fs.closeSync(fd);
    }
    const written = fs.statSync(file);
    if (written.size > LFS_POINTER_BYTES_MAX) return;
    const hash = LFS_POINTER.exec(fs.readFileSync(file, 'latin1'))?.[1];
    if (hash === undefined) return;
    const content = join(
      this.git.gitFolder,
      'lfs/objects',
      hash.slice(0, 2),
      hash.slice(2, 4),
      hash,
    );
    remove(file);
    if (fs.existsSync(content)) {
      fs.copyFileSync(content, file);
      fs.chmodSync(file, written.mode);
    } else this.unwritable.set(id, 'its content is in LFS; git lfs fetch --all gets it');
  }
}

/** Names such as `..` and `.git` must never reach the disk. */
function whySkipped({ name, kind }: GitEntry, path: string): string | null {
  if (kind === 'submodule') return 'it is a submodule';
  // Bytes that aren't UTF-8 were decoded as the replacement character.
  const why = name.includes('\ufffd') ? 'is not valid Unicode' : (badName(name) ?? badPath(path));
  return why === null ? null : `the name ${why}`;
}

function remove(file: string): void {
  fs.rmSync(file, { force: true, recursive: true });
}
