/** Gives an imported file the content that a checkout would, as far as that needs no filter program. */
import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import type { GitEntry, GitRepositoryReader } from '../../node/readGit.js';
import { joinPath } from '../../tree/paths/names.js';
import type { GitAttributes } from './gitAttributes.js';
import { ENCRYPTS } from '../../tree/scan/gitAttributes.js';

/** The text that Git stores in place of a large file (git-lfs, docs/spec.md). */
const LFS_VERSION =
  /^version https?:\/\/(git-lfs\.github\.com|hawser\.github\.com|git-media\.io)\//;
const LFS_POINTER_BYTES_MAX = 1024;

export interface WriteOutcome {
  /** Why the file isn't on the disk. */
  readonly whyMissing?: string;
  /** How the file may differ from a checkout's, and what to do. */
  readonly warning?: string;
  /** The filter, if the file has the plain text that Git keeps encrypted. */
  readonly decryptedBy?: string;
}

export interface FileVersion {
  /** From the imported folder. */
  readonly path: string;
  readonly entry: GitEntry;
  /** Whether Git's current commit has this version. */
  isNewest(): Promise<boolean>;
}

export class GitFileCheckout {
  constructor(
    private readonly git: GitRepositoryReader,
    /** Null without the program `git`. */
    private readonly attributes: GitAttributes | null,
  ) {}

  async write(file: string, version: FileVersion): Promise<WriteOutcome> {
    const { id, kind } = version.entry;
    const fill = async <T>(
      flags: string,
      read: (write: (piece: Uint8Array) => void) => Promise<T>,
    ): Promise<T> => {
      const fd = fs.openSync(file, flags, kind === 'executable' ? 0o777 : 0o666);
      try {
        return await read((piece) => fs.writeFileSync(fd, piece));
      } finally {
        fs.closeSync(fd);
      }
    };
    await fill('wx', (write) => this.git.readBlob(id, write));
    const { attributes } = this;
    if (attributes === null) return {};
    const path = joinPath(this.git.subfolder, version.path);
    const { filter, needsConversion } = await attributes.get(path);
    const pointer = filter === 'lfs' ? readPointer(file) : null;
    if (pointer !== null) return this.resolvePointer(file, version, pointer);
    const error = needsConversion ? await fill('w', (to) => attributes.convert(path, id, to)) : '';
    if (filter !== null && filter !== 'lfs') {
      const keys = ['smudge', 'process'].map((key) => `filter.${filter}.${key}`);
      const isSetUp = keys.some((key) => this.git.settings?.has(key) === true);
      const encrypts = [filter, ...keys.map((key) => this.git.settings?.get(key) ?? '')].some(
        (text) => ENCRYPTS.test(text),
      );
      const outcome = await this.withoutFilter(file, version, `the filter ${filter}`, isSetUp);
      return encrypts && isSetUp && (await version.isNewest())
        ? { ...outcome, decryptedBy: filter }
        : outcome;
    }
    if (error === '') return {};
    return { warning: `Git couldn’t convert it (${error}); correct .gitattributes, or the file` };
  }

  private async resolvePointer(
    file: string,
    version: FileVersion,
    pointer: string,
  ): Promise<WriteOutcome> {
    const [, hash, size] = /^oid sha256:([0-9a-f]{64})\s+size (\d+)\s*$/m.exec(pointer) ?? [];
    if (hash === undefined) {
      fs.rmSync(file);
      return { whyMissing: 'its LFS pointer can’t be read; copy the file from a checkout' };
    }
    const storage = resolve(this.git.gitFolder, this.git.settings?.get('lfs.storage') ?? 'lfs');
    const content = join(storage, 'objects', hash.slice(0, 2), hash.slice(2, 4), hash);
    if (fs.statSync(content, { throwIfNoEntry: false })?.size !== Number(size)) {
      fs.rmSync(file);
      return { whyMissing: 'its content is in LFS; run git lfs fetch --all, and import again' };
    }
    replaceContent(file, content);
    // The store holds what an extension made of the file, such as a compressed form.
    const extension = /^ext-\d+-(\S+) /m.exec(pointer)?.[1];
    if (extension === undefined) return {};
    const isSetUp = this.git.settings?.has(`lfs.extension.${extension}.smudge`) === true;
    return this.withoutFilter(file, version, `the LFS extension ${extension}`, isSetUp);
  }

  /** Where a filter is set up, the checkout has its output for the newest version. */
  private async withoutFilter(
    file: string,
    version: FileVersion,
    filter: string,
    isSetUp: boolean,
  ): Promise<WriteOutcome> {
    const warn = (text: string): WriteOutcome => ({
      warning: `wn doesn’t run ${filter}, so ${text}`,
    });
    if (!(await version.isNewest()))
      return warn('older versions are as Git stores them; keep the Git repository to read them');
    const checkedOut = isSetUp ? this.checkedOut(version.path) : null;
    if (checkedOut === null)
      return warn('the file is as Git stores it; import from a checkout where that is set up');
    replaceContent(file, checkedOut);
    return warn(
      'the file was copied from the checkout; git status shows if it had uncommitted changes',
    );
  }

  /** Null unless the checkout has a regular file there. A link could lead to any other file. */
  private checkedOut(path: string): string | null {
    if (this.git.workTree === null) return null;
    const file = join(this.git.workTree, path);
    const isFile = fs.existsSync(file) && fs.lstatSync(file).isFile();
    return isFile && fs.realpathSync(file) === file ? file : null;
  }
}

/** Null for other content, which LFS also leaves as it is. */
function readPointer(file: string): string | null {
  if (fs.statSync(file).size > LFS_POINTER_BYTES_MAX) return null;
  const text = fs.readFileSync(file, 'utf8');
  return LFS_VERSION.test(text) ? text : null;
}

function replaceContent(file: string, from: string): void {
  const { mode } = fs.statSync(file);
  fs.copyFileSync(from, file);
  fs.chmodSync(file, mode);
}
