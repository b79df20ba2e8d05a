/**
 * Files in a Git repository. Each folder `a/b` has a branch `wn/a/b` of its own, to which only one
 * device adds files, so that pushes rarely collide.
 *
 * A push adds a commit to its branch. Once files were deleted, the next push replaces the commits that
 * had them, so that the host can free their space. Earlier commits stay, so that other devices needn't
 * fetch their files again. A branch without files is deleted.
 */
import { batches } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { shell } from '../../core/hints/commandLine.js';
import { STORED_FILE_BYTES_MAX } from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import type {
  CacheFile,
  ConditionalWrites,
  FileStorage,
  NamedBytes,
  StoredFile,
  StoredTags,
} from '../../core/ports.js';
import { GitDownloads } from './git/gitDownloads.js';
import {
  branchIn,
  decodeBranches,
  encodeBranches,
  planUpdate,
  type Branch,
  type BranchChange,
  type BranchUpdate,
} from './git/gitBranches.js';
import { filesOfCommit } from './git/gitObjects.js';
import {
  makeGitObject,
  readPack,
  writePack,
  type GitObjectWithId,
  type PackedObject,
} from './git/gitPack.js';
import {
  encodeFetchRequest,
  ZERO_OBJECT_ID,
  FetchResponseParser,
  parseAdvertisement,
  parsePushRefusals,
  isRefusedFetch,
  encodePushRequest,
  type GitTransport,
  type ObjectId,
} from './git/gitProtocol.js';
import {
  decodeSizeList,
  encodeSizeList,
  isSizeListFolder,
  SIZE_LIST_FILE,
  sizeListFolder,
} from './git/gitSizeList.js';
import { checkStoredName, nameTakenError } from './names.js';

/**
 * Most bytes of files in one push. GitHub takes 2 GiB ("Repository limits"), but Cloudflare, in front
 * of many smaller hosts, passes 100 MB in a request.
 */
const GIT_PUSH_BYTES_MAX = 64 * 1024 * 1024;

/** A fetch fails if a branch was deleted since the server listed it. It is tried this often. */
const GIT_FETCH_TRIES_MAX = 5;

const NO_FILES: Pick<Branch, 'files'> = { files: new Map() };

const DEFAULT_BRANCH_PREFIX = 'wn';
const HEADS = 'refs/heads/';
/** Leaves out a person's branch, such as `wn/fix-login`, which a clone would fetch whole. */
const FOLDER = /^[\w.-]+\/[\w.-]+$/;

export interface GitFetchOptions {
  /** The folder that keeps a large download until an exchange is complete. */
  readonly downloads?: string | undefined;
  /**
   * Git sends a branch's new files with its list, however large they are. If this is set, `list`
   * shows only the chosen folders as they are now, and the others as they were last fetched.
   */
  readonly isFetched?: ((folder: string) => boolean) | undefined;
  /** Fetches a large file only when it is read, at the cost of further requests. */
  readonly defersLargeFiles?: boolean;
  /** The top folder whose list of large files this keeps up to date (`gitSizeList.ts`). */
  readonly workspaceFolder?: string;
}

export class GitStorage implements FileStorage {
  readonly deletesOnlyAsListed = true;
  readonly conditional: ConditionalWrites = {
    isAtomic: true,
    create: (files) => this.#create(files),
    timeMs: async () => this.transport.timeMs?.() ?? null,
  };
  /** By folder, as far as they were fetched. */
  #branches = new Map<string, Branch>();
  /** The commits to which the branches point on the server. Null before the first request. */
  #tips: Map<string, ObjectId> | null = null;
  #capabilities: readonly string[] = [];
  /** The branches as this device last listed or pushed them. */
  readonly #listed = new Map<string, Branch | undefined>();
  /** A branch that is in the way: a branch `wn` keeps Git from making any branch `wn/…`. */
  #blocking: string | null = null;
  readonly #fetched = new Map<ObjectId, PackedObject>();
  readonly #downloads: GitDownloads;
  #arrivedBytes = 0;
  /** The next fetch of whole branches, which further folders can still join. */
  #nextFetch: { readonly folders: Set<string>; readonly done: Promise<void> } | null = null;
  #lastFetch: Promise<unknown> = Promise.resolve();
  /** Names of files that the next push leaves out. */
  readonly #deleted = new Set<string>();
  /** The sizes of the files that fetches leave out. Null if they leave out nothing. */
  #deferred: Map<ObjectId, number> | null;
  /** Names of files that the next fetch from their branch brings, even if they are deferred. */
  readonly #expected = new Set<string>();

  constructor(
    private readonly transport: GitTransport,
    private readonly cache: CacheFile | null = null,
    private readonly branchPrefix = DEFAULT_BRANCH_PREFIX,
    private readonly options: GitFetchOptions = {},
  ) {
    this.#downloads = new GitDownloads(options.downloads ?? null);
    this.#deferred = options.defersLargeFiles === true ? new Map() : null;
  }

  activity(): number {
    return this.#arrivedBytes;
  }

  async list(prefix: string): Promise<readonly StoredFile[]> {
    if (prefix !== '') checkStoredName(prefix);
    await this.#refresh(prefix, this.options.isFetched);
    const branches = [...this.#branches].filter(
      ([folder]) => isWithin(folder, prefix) && !isSizeListFolder(folder),
    );
    for (const folder of this.#listed.keys())
      if (isWithin(folder, prefix)) this.#listed.delete(folder);
    for (const [folder, branch] of branches) this.#listed.set(folder, branch);
    return this.#filesIn(branches);
  }

  #filesIn(
    branches: readonly (readonly [folder: string, Pick<Branch, 'files'>])[],
  ): readonly StoredFile[] {
    const found = branches.flatMap(([folder, { files }]) =>
      [...files].map(([name, { id, size }]) => ({ name: `${folder}/${name}`, size, tag: id })),
    );
    return found
      .filter(({ name }) => !this.#deleted.has(name))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async get(name: string): Promise<Uint8Array | null> {
    checkStoredName(name);
    const [folder, file] = split(name);
    const found = (await this.#branch(folder))?.files.get(file);
    if (found === undefined || this.#deleted.has(name)) return null;
    if (found.size === 0) return new Uint8Array();
    this.#expected.add(name);
    // The file was deferred, or is in an older commit than those that were fetched.
    if (!this.#fetched.has(found.id)) await this.#fetchAll(folder);
    return this.#fetched.get(found.id)?.read() ?? null;
  }

  willGet(names: readonly string[]): void {
    for (const name of names) this.#expected.add(name);
  }

  /** Files of several folders go in one push. */
  async put(files: readonly NamedBytes[], only?: 'new'): Promise<StoredTags> {
    for (const [name] of files) checkFileName(name);
    const tags = new Map<string, string>();
    for (const batch of batches(files, ([, bytes]) => bytes.byteLength, GIT_PUSH_BYTES_MAX)) {
      const added = new Map<string, Map<string, GitObjectWithId>>();
      for (const [name, bytes] of batch) {
        const [folder, file] = split(name);
        const blob = makeGitObject('blob', bytes);
        added.getOrInsertComputed(folder, () => new Map()).set(file, blob);
        tags.set(name, blob.id);
      }
      await this.#add(added, only);
    }
    await this.#updateSizeList();
    // Otherwise an exchange that overtakes this one, or follows a crash, would fetch these files.
    await this.cache?.save(encodeBranches(this.#branches));
    return tags;
  }

  /** A failure leaves the list to the next writer. */
  async #updateSizeList(): Promise<void> {
    const { workspaceFolder: top } = this.options;
    if (top === undefined || this.#tips === null) return;
    const tips = [...this.#tips].filter(([folder]) => isWithin(folder, top));
    if (tips.some(([folder, tip]) => this.#branches.get(folder)?.tip !== tip)) return;
    const folder = sizeListFolder(top);
    const others = tips.filter(([each]) => each !== folder);
    const bytes = encodeSizeList(others.map(([each]) => this.#branches.get(each)!));
    const [list, old] = [makeGitObject('blob', bytes), this.#branches.get(folder)];
    if (bytes.byteLength === 0 || old?.files.get(SIZE_LIST_FILE)?.id === list.id) return;
    const added = new Map([[SIZE_LIST_FILE, list]]);
    await this.#push([{ folder, old, added }]).catch((error: unknown) => {
      if (!(error instanceof WnError) || error.code === 'interrupted') throw error;
    });
  }

  /** One push that names the listed commit as the branch's old one. It is never forced. */
  async #create(files: readonly NamedBytes[]): Promise<readonly StoredFile[] | null> {
    for (const [name] of files) checkFileName(name);
    const [folder, first] = split(files[0]![0]);
    const old = this.#listed.get(folder);
    if (old?.files.has(first) === true) return null;
    const added = new Map(
      files.map(([name, bytes]) => [split(name)[1], makeGitObject('blob', bytes)]),
    );
    const moved = await this.#push([{ folder, old, added }], false);
    return moved.length > 0 ? null : this.#filesIn([[folder, this.#listed.get(folder)!]]);
  }

  async delete(names: readonly string[], when?: 'now'): Promise<void> {
    names.forEach(checkStoredName);
    for (const name of names) this.#deleted.add(name);
    if (when !== 'now') return;
    const changes: BranchChange[] = [];
    for (const folder of new Set(names.map((name) => split(name)[0]))) {
      const old = this.#listed.get(folder) ?? (await this.#branch(folder));
      if (old !== undefined) changes.push({ folder, old, added: new Map() });
    }
    // Earlier deletions have left these behind, if the server was busy or forbade them.
    for (const [folder, old] of this.#listed) {
      const isLeft = old?.files.size === 0 && !changes.some((each) => each.folder === folder);
      if (isLeft) changes.push({ folder, old, added: new Map() });
    }
    // Hosts never delete their default branch, and some would refuse the whole push for it.
    const isDefault = (folder: string): boolean =>
      this.#capabilities.includes(`symref=HEAD:${this.#refOf(folder)}`);
    try {
      await this.#push(changes.filter(({ folder }) => !isDefault(folder)));
    } finally {
      for (const name of names) this.#deleted.delete(name);
    }
  }

  async close(isComplete = false): Promise<void> {
    // Doesn't save the cache after a fetch, so that after a crash, fetched but unread files are fetched again.
    if (this.#tips !== null) await this.cache?.save(encodeBranches(this.#branches));
    this.#downloads.close(isComplete);
    await this.transport.close();
  }

  /** Learns all branches, and fetches those below `prefix` that have changed. */
  async #refresh(prefix: string, isFetched = (_folder: string): boolean => true): Promise<void> {
    const tips = await this.#readTips();
    const isNew = (folder: string, tip: ObjectId): boolean =>
      isWithin(folder, prefix) && isFetched(folder) && this.#branches.get(folder)?.tip !== tip;
    if (this.#deferred !== null) {
      const changed = [...tips].filter(([folder, tip]) => isNew(folder, tip));
      await this.#readSizeLists(changed.map(([folder]) => sizeListFolder(split(folder)[0])));
    }
    await this.#fetchChosen(isNew, true);
  }

  async #readSizeLists(folders: readonly string[]): Promise<void> {
    const listIn = (folder: string): PackedObject | undefined =>
      this.#fetched.get(this.#branches.get(folder)?.files.get(SIZE_LIST_FILE)?.id ?? '');
    const isRead = (folder: string, tip: ObjectId): boolean =>
      this.#branches.get(folder)?.tip === tip && listIn(folder) !== undefined;
    await this.#fetchChosen(
      (folder, tip) => folders.includes(folder) && !isRead(folder, tip),
      false,
    );
    for (const folder of new Set(folders))
      for (const [id, size] of decodeSizeList(listIn(folder)?.read() ?? new Uint8Array()))
        this.#deferred?.set(id, size);
  }

  /** The files that a fetch of these branches can do without. */
  #unwantedFiles(folders: readonly string[]): readonly ObjectId[] {
    if (this.#deferred === null) return [];
    const known = folders
      .filter((folder) => !isSizeListFolder(folder))
      .flatMap((folder) => this.#filesIn([[folder, this.#branches.get(folder) ?? NO_FILES]]));
    const unwanted = new Set([...this.#deferred.keys(), ...known.map(({ tag }) => tag)]);
    for (const { name, tag } of known)
      if (this.#expected.has(name) && !this.#fetched.has(tag)) unwanted.delete(tag);
    return [...unwanted];
  }

  async #readTips(): Promise<ReadonlyMap<string, ObjectId>> {
    if (this.#branches.size === 0)
      this.#branches = decodeBranches((await this.cache?.load()) ?? null);
    const isKnown = this.#branches.size > 0;
    const { refs, capabilities } = parseAdvertisement(await this.transport.advertisement(isKnown));
    this.#capabilities = capabilities;
    const start = this.#refOf('');
    const blocking = [...refs.keys()].find((ref) => start.startsWith(`${ref}/`));
    this.#blocking = blocking?.slice(HEADS.length) ?? null;
    const ours = [...refs].filter(
      ([ref]) => ref.startsWith(start) && FOLDER.test(ref.slice(start.length)),
    );
    const tips = new Map(ours.map(([ref, tip]) => [ref.slice(start.length), tip]));
    for (const folder of this.#branches.keys()) {
      if (!tips.has(folder)) this.#branches.delete(folder);
    }
    return (this.#tips = tips);
  }

  #refOf(folder: string): string {
    return `${HEADS}${this.branchPrefix}/${folder}`;
  }

  async #branch(folder: string): Promise<Branch | undefined> {
    if (this.#tips === null || this.#tips.get(folder) !== this.#branches.get(folder)?.tip) {
      await this.#refresh(folder);
    }
    return this.#branches.get(folder);
  }

  /** Fetches the files of a folder's branch: all, or the expected ones. Concurrent calls share one request. */
  #fetchAll(folder: string): Promise<void> {
    if (this.#nextFetch === null) {
      const folders = new Set<string>();
      const lacksFiles = (each: string): boolean =>
        [...(this.#branches.get(each)?.files.values() ?? [])].some(
          ({ id }) => !this.#fetched.has(id),
        );
      const nextTurn = new Promise((resolve) => setImmediate(resolve));
      const done = Promise.all([this.#lastFetch, nextTurn]).then(() => {
        this.#nextFetch = null;
        return this.#fetchChosen((each) => folders.has(each) && lacksFiles(each), false);
      });
      this.#lastFetch = done.catch(() => undefined);
      this.#nextFetch = { folders, done };
    }
    this.#nextFetch.folders.add(folder);
    return this.#nextFetch.done;
  }

  async #fetchChosen(
    isChosen: (folder: string, tip: ObjectId) => boolean,
    newOnly: boolean,
  ): Promise<void> {
    let tips = this.#tips ?? (await this.#readTips());
    for (let tries = 1; ; tries++) {
      const wanted = [...tips].filter(([folder, tip]) => isChosen(folder, tip));
      try {
        if (wanted.length > 0) await this.#fetch(wanted, newOnly);
        return;
      } catch (error) {
        if (!isRefusedFetch(error) || tries === GIT_FETCH_TRIES_MAX) throw error;
        tips = await this.#readTips();
        if (wanted.some(([folder, tip]) => tips.get(folder) !== tip)) continue;
        // The server may take only commits as known.
        if (this.#downloads.salvaged().size === 0 && this.#deferred === null) throw error;
        this.#deferred = null;
        this.#downloads.forgetSalvaged();
      }
    }
  }

  /** `newOnly`: leaves out the files that were fetched before. */
  async #fetch(
    wanted: readonly (readonly [folder: string, tip: ObjectId])[],
    newOnly: boolean,
  ): Promise<void> {
    const wants = wanted.map(([, tip]) => tip);
    const known = wanted.flatMap(([folder]) => this.#branches.get(folder)?.tip ?? []);
    const salvaged = this.#downloads.salvaged();
    const request = encodeFetchRequest(
      this.#capabilities,
      [...new Set(wants)],
      newOnly ? known : [],
      [...salvaged.keys(), ...this.#unwantedFiles(wanted.map(([folder]) => folder))],
    );
    const pack = this.#downloads.newPack();
    const answer = new FetchResponseParser(pack);
    await this.transport.fetch(request, (piece) => {
      this.#arrivedBytes += piece.byteLength;
      answer.add(piece);
    });
    answer.end();
    const objects = new Map([...salvaged, ...readPack(pack, STORED_FILE_BYTES_MAX)]);
    for (const [id, object] of objects) if (object.kind === 'blob') this.#fetched.set(id, object);
    const incomplete: (typeof wanted)[number][] = [];
    for (const [folder, tip] of wanted) {
      const files = await filesOfCommit(objects, tip);
      const branch =
        files &&
        branchIn(objects, tip, files, this.#branches.get(folder), this.#deferred ?? new Map());
      if (branch === null) incomplete.push([folder, tip]);
      else this.#branches.set(folder, branch);
    }
    if (incomplete.length === 0) return;
    // The server left out a tree or a file that it took for known, as after a deletion.
    if (newOnly) return this.#fetch(incomplete, false);
    throw new WnError(
      'invalid',
      `the Git server leaves out parts of ${this.branchPrefix}/${incomplete[0]?.[0]}`,
      {
        hint: say`nothing was changed here; run the same command again, or run ${shell`git fsck`} on the server`,
      },
    );
  }

  async #add(added: ReadonlyMap<string, BranchChange['added']>, only?: 'new'): Promise<void> {
    const changes: BranchChange[] = [];
    for (const [folder, files] of added) {
      const old = await this.#branch(folder);
      const [taken] =
        [...files].find(([name, { id }]) => (old?.files.get(name)?.id ?? id) !== id) ?? [];
      if (only === 'new' && taken !== undefined) throw nameTakenError(`${folder}/${taken}`);
      changes.push({ folder, old, added: files });
    }
    // A branch has moved if an earlier push arrived but its response was lost, if a clone of this
    // device has pushed, or if another device has merged and deleted its files.
    const moved = await this.#push(changes);
    if (moved.length > 0)
      await this.#add(new Map(moved.map((each) => [each.folder, each.added])), only);
  }

  /**
   * Returns the changes that failed because their branch has moved. If the host forbids to force or
   * delete a branch, as GitLab does for a protected one, adds a commit on top instead.
   */
  async #push(changes: readonly BranchChange[], mayForce = true): Promise<readonly BranchChange[]> {
    if (changes.length === 0) return [];
    const updates = await Promise.all(
      changes.map(async (change) => ({
        ...change,
        ...(await planUpdate(change, this.#deleted, mayForce)),
      })),
    );
    const refusals = await this.#send(updates);
    const refused = updates.filter(({ folder }) => refusals.has(this.#refOf(folder)));
    for (const update of updates) if (!refused.includes(update)) this.#notePushed(update);
    if (refused.length === 0) return [];
    const tips = await this.#readTips();
    const moved = refused.filter(({ folder, old }) => tips.get(folder) !== old?.tip);
    const forbidden = refused.filter((update) => !moved.includes(update));
    // A hook refuses all branches of a push, also if it objects to only one.
    if (forbidden.some(({ isForced }) => isForced)) {
      const changing = forbidden.filter(
        ({ old, added }) => added.size > 0 || old?.files.size !== 0,
      );
      return [...moved, ...(await this.#push(changing, false))];
    }
    if (moved.length > 0) return refused;
    throw pushRefused([...refusals.values()][0] ?? '', this.branchPrefix, this.#blocking);
  }

  /** Returns why the server refuses, by ref. */
  async #send(
    updates: readonly (BranchChange & BranchUpdate)[],
  ): Promise<ReadonlyMap<string, string>> {
    const refs = updates.map(({ folder, old, branch }) => ({
      ref: this.#refOf(folder),
      old: old?.tip ?? ZERO_OBJECT_ID,
      new: branch?.tip ?? ZERO_OBJECT_ID,
    }));
    const objects = new Map(updates.flatMap((each) => each.objects).map((each) => [each.id, each]));
    const pack = objects.size === 0 ? null : writePack([...objects.values()]);
    try {
      return parsePushRefusals(await this.transport.push(encodePushRequest(refs, pack)), refs);
    } catch (error) {
      // The push may have arrived despite the error, so the tips must be listed again.
      this.#tips = null;
      throw error;
    }
  }

  #notePushed({ folder, branch }: BranchChange & BranchUpdate): void {
    this.#listed.set(folder, branch);
    if (branch === undefined) {
      this.#tips?.delete(folder);
      this.#branches.delete(folder);
    } else {
      this.#tips?.set(folder, branch.tip);
      this.#branches.set(folder, branch);
    }
    for (const name of this.#deleted) {
      if (split(name)[0] === folder) this.#deleted.delete(name);
    }
  }
}

/** Whether the folder is `prefix` or below it. Every folder is below ''. */
function isWithin(folder: string, prefix: string): boolean {
  return prefix === '' || folder === prefix || folder.startsWith(`${prefix}/`);
}

function split(name: string): readonly [folder: string, file: string] {
  const slash = name.lastIndexOf('/');
  return [name.slice(0, Math.max(slash, 0)), name.slice(slash + 1)];
}

/** Throws `invalid` for files outside a device's folder, which have no branch. */
function checkFileName(name: string): void {
  checkStoredName(name);
  if (name.split('/').length === 3) return;
  throw new WnError('invalid', `not a name for a stored file: ${JSON.stringify(name)}`);
}

function pushRefused(why: string, prefix: string, blocking: string | null): WnError {
  const remedy =
    blocking === null
      ? `if a rule of the host forbids it, allow pushes to branches ${prefix}/…, or let all devices use others: add #branches=PREFIX to the address`
      : `rename the branch ${blocking} there, since Git can’t have it beside branches ${prefix}/…`;
  return new WnError('unreachable', `the Git server refuses the push: ${why}`, {
    safe: 'nothing is lost',
    hint: remedy,
    details: { reason: 'push_refused' },
  });
}
