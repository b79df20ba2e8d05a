/** Reads the folder that `wn deploy` ships, and refuses what must not reach the servers. */
import { join } from 'node:path';
import { fromUtf8, utf8 } from '../../core/bytes.js';
import { orNull, WnError } from '../../core/errors.js';
import { pathForShell } from '../../core/hints/commandLine.js';
import { WORKDIR_FILE_BYTES_MAX } from '../../core/limits.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import type { Value } from '../../crdt/value.js';
import { pathInside, realPathOrNull, resolveTyped } from '../../node/disk/nativePaths.js';
import { letsOnlyGroupRead } from '../../node/workDir/fileModes.js';
import { encodeBlobRef } from '../../repo/blobs/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  blobAt,
  storeExactContent,
  type ExactFile,
  type ExactFiles,
} from '../../tree/commit/exactFiles.js';
import {
  joinPath,
  goesUpAfterName,
  linkStaysInWorkspace,
  matchesPathFilter,
  whyUnsafePath,
} from '../../tree/paths/names.js';
import { GOOGLE_KEY } from '../../core/text/secretPatterns.js';
import { secretsIn } from '../../tree/scan/fileSecrets.js';
import { SecretCheck } from '../../tree/scan/secretCheck.js';
import { isSideFile } from '../../tree/scan/temporaryNames.js';
import { readCopyUmask } from '../../tree/snapshot/copyUmask.js';
import { readFileBytes, type FileBytes } from '../../tree/text/fileBytes.js';
import { fileHash } from '../../tree/text/renderFile.js';
import { firstFew } from '../../core/text/firstFew.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import { openFolder } from '../workspace/openFolder.js';
import type { Repository } from '../workspace/repository.js';
import { NO_PROGRESS } from '../../core/progress.js';
import type { BuildOutline } from './buildOutline.js';

const PATHS_NAMED_MAX = 5;
const SHUT_BY_LIST = 'an access list shuts an account out';

export interface BuildSource {
  /** The folder with the build, as the user has typed it. */
  readonly dir: string;
  /** Its path in the workspace. */
  readonly folder: string;
  /** The files and folders that may be shipped although they look like secrets, as typed. */
  readonly secrets: readonly string[];
}

export class Build implements BuildOutline {
  /** By their paths in the workspace. A folder comes before its entries. */
  readonly files: ExactFiles;
  private readonly disk: WorkDir;
  /** The files with a key that a site may have to publish. */
  private readonly withPublicKeys: string[] = [];

  /** `copy` is null for a job with a ticket. Throws `not_found`, `usage` or `invalid`. */
  constructor(
    private readonly context: Context,
    readonly source: BuildSource,
    copy: Repository | null,
  ) {
    const root = realPathOrNull(resolveTyped(context.cwd, source.dir));
    // People may build under the copy's umask, and cron may deploy under its own.
    const umask = copy ? readCopyUmask(copy.replica.ports.storage) : undefined;
    const options = { copyUmask: () => umask };
    const disk = root === null ? null : orNull(() => openFolder(context, root, options));
    if (root === null || disk === null || orNull(() => disk.stat(''))?.kind !== 'folder') {
      throw new WnError('not_found', `there is no folder ${source.dir}`, {
        safe: 'nothing was changed',
        hint: 'name the folder that your build has written',
      });
    }
    if (copy !== null) refuseOverlap(root, copy.location.root, source);
    this.disk = disk;
    const found = [...this.walk('')];
    const paths = found.flatMap(([path, { kind }]) => (kind === 'file' ? path : []));
    if (paths.length === 0) {
      throw new WnError('invalid', `${source.dir} has no file, so the servers would have none`, {
        safe: 'nothing was changed',
        hint: 'check that your build has succeeded, and has written to that folder',
      });
    }
    const secrets = new Map<string, readonly string[]>();
    // A release reaches servers, so neither `commit.allowSecrets` nor an earlier one excuses a secret.
    const settings = { config: { settings: {} } };
    const check = new SecretCheck({
      dir: disk,
      settings,
      committed: null,
      changedPaths: () => paths,
    });
    this.files = new Map(
      found.map(([path, stat]) => [
        joinPath(source.folder, path),
        this.read(path, stat, check, secrets),
      ]),
    );
    this.refuseSecrets(secrets);
    this.refuseRestricted(found, secrets);
  }

  rulesAt(path: string): string {
    return fromUtf8(this.disk.read(this.inBuild(path))!);
  }

  rulesIgnoreCase(): boolean {
    return this.disk.rulesIgnoreCase();
  }

  /** A file's bytes, or a link's target. Reads again, since the job may have waited minutes for its turn. */
  contentAt(released: string): FileBytes | string {
    const [path, { type, hash }] = [this.inBuild(released), this.files.get(released)!];
    const content =
      type === 'symlink'
        ? this.disk.readLink(path)
        : readFileBytes(this.disk, path, this.disk.stat(path)?.size ?? 0);
    const found = typeof content === 'string' ? fileHash(utf8(content)) : content?.hash;
    if (content === null || found !== hash) throw this.changed(path);
    return content;
  }

  /** Names what is shipped, but may be a mistake. */
  async warn(): Promise<void> {
    if (this.withPublicKeys.length > 0) {
      await warnEvenIfQuiet(
        this.context,
        `warning: these files have ${GOOGLE_KEY}, so check that Google restricts it to your site: ${firstFew(this.withPublicKeys, PATHS_NAMED_MAX)}`,
      );
    }
    // A web server usually runs under another account than `wn`.
    const closed = [...this.files].flatMap(([path, { isPrivate }]) =>
      isPrivate ? this.typed(this.inBuild(path)) : [],
    );
    if (closed.length === 0) return;
    await warnEvenIfQuiet(
      this.context,
      `warning: only their owner may read these, also on the servers: ${firstFew(closed, PATHS_NAMED_MAX)}`,
    );
  }

  private *walk(folder: string): Generator<readonly [path: string, stat: FileStat]> {
    const names = (this.disk.list(folder) ?? []).map(({ name }) => name);
    for (const name of names.sort()) {
      const path = joinPath(folder, name);
      // A name that isn't UTF-8 is listed with its bytes spelled out, and nothing is at that path.
      const stat = this.disk.stat(path);
      if (stat === null) throw this.refusal(path, 'it is gone, or its name isn’t valid UTF-8');
      const why = whyUnsafePath(joinPath(this.source.folder, path));
      if (why !== null) throw this.refusal(path, `its name ${why}`);
      yield [path, stat];
      if (stat.kind === 'folder') yield* this.walk(path);
    }
  }

  private read(
    path: string,
    { kind, size, executable, isPrivate = false }: FileStat,
    check: SecretCheck,
    secrets: Map<string, readonly string[]>,
  ): ExactFile {
    if (kind === 'folder') return { type: kind, hash: '', isExecutable: false, isPrivate };
    if (kind === 'symlink') return this.readLink(path);
    if (kind === 'other') throw this.refusal(path, 'it is neither a file, a folder nor a link');
    if (size > WORKDIR_FILE_BYTES_MAX)
      throw this.refusal(path, `it is over ${WORKDIR_FILE_BYTES_MAX} bytes`);
    if (isSideFile(this.disk, path)) throw this.refusal(path, 'it is a side file of SQLite');
    const file = readFileBytes(this.disk, path, size);
    if (file === null) throw this.changed(path);
    const pieces = () => (file.bytes === null ? this.disk.readPieces(path) : [file.bytes]);
    const found = [
      secretsIn({ path, pieces, isPrivate }, 'all'),
      check.encryptedByGit(path, false) ?? [],
    ];
    const kinds = [...new Set(found.flat().map((secret) => secret.kind))];
    if (kinds.length > 0) secrets.set(path, kinds);
    const { hash } = file;
    const store = (replica: Replica): Promise<Value> => this.store(replica, path);
    return { type: kind, hash, isExecutable: executable, isPrivate, store };
  }

  private readLink(path: string): ExactFile {
    const target = this.disk.readLink(path);
    if (target === null) throw this.changed(path);
    if (!linkStaysInWorkspace(path, target)) {
      const how = goesUpAfterName(target) ? 'has .. after a name, and so can lead' : 'leads';
      throw this.refusal(path, `it is a link that ${how} out of the build`);
    }
    const hash = fileHash(utf8(target));
    const store = (replica: Replica): Promise<Value> => this.store(replica, path);
    return { type: 'symlink', hash, isExecutable: false, isPrivate: false, store };
  }

  private async store(replica: Replica, path: string): Promise<Value> {
    const released = joinPath(this.source.folder, path);
    const file = this.contentAt(released);
    if (typeof file === 'string') return file;
    if (file.bytes !== null) return storeExactContent(replica, released, file.bytes);
    const earlier = blobAt(replica, released);
    return encodeBlobRef(
      await replica.blobs.store(file.pieces(), file.size, NO_PROGRESS, earlier),
    ) as Value;
  }

  private refuseSecrets(secrets: ReadonlyMap<string, readonly string[]>): void {
    // A path that doesn't lead into the build from here begins at the build's top.
    const { cwd } = this.context;
    const top = resolveTyped(cwd, this.source.dir);
    const allowed = this.source.secrets.flatMap(
      (typed) =>
        pathInside(top, resolveTyped(cwd, typed)) ??
        pathInside(top, resolveTyped(top, typed)) ??
        [],
    );
    const refused: (readonly [path: string, kinds: readonly string[]])[] = [];
    for (const [path, found] of secrets) {
      if (matchesPathFilter(path, allowed)) continue;
      const kinds = found.filter((kind) => kind !== GOOGLE_KEY);
      if (kinds.length > 0) refused.push([path, kinds]);
      else this.withPublicKeys.push(this.typed(path));
    }
    if (refused.length === 0) return;
    const names = refused.map(
      ([path, kinds]) => `${this.typed(path)} looks like ${kinds.join(' and ')}`,
    );
    const flags = refused.map(([path]) => `--secret ${pathForShell(this.typed(path))}`);
    throw new WnError('invalid', firstFew(names, PATHS_NAMED_MAX, '; '), {
      safe: 'nothing was changed',
      hint: `take that out of the build; if every member may read it, add: ${flags.join(' ')}`,
    });
  }

  /** A commit would make these paths private, and a web server couldn't read them. Shipped open, they might leak. */
  private refuseRestricted(
    found: readonly (readonly [path: string, stat: FileStat])[],
    secrets: ReadonlyMap<string, readonly string[]>,
  ): void {
    const { context, disk } = this;
    const hasOtherUmask = context.interactive && !letsOnlyGroupRead(disk.umask?.());
    const isSecret = (path: string): boolean =>
      secrets.get(path)?.some((kind) => kind !== GOOGLE_KEY) === true;
    const whyPrivate = (path: string, stat: FileStat): string | null => {
      const restriction = disk.restrictionOf?.(path, stat) ?? null;
      if (restriction === null) return null;
      if (restriction === 'access list') return SHUT_BY_LIST;
      if (restriction === 'locked') return 'a mode that lets only root read it';
      if (restriction === 'group') return 'another group than new files get';
      if (isSecret(path)) return 'looks like a secret';
      return hasOtherUmask ? 'a mode that this terminal’s umask doesn’t give' : null;
    };
    const refused = found.flatMap(([path, stat]) => {
      const why = whyPrivate(path, stat);
      return why === null ? [] : { path: this.typed(path), why };
    });
    if (refused.length === 0) return;
    const names = refused.map(({ path, why }) => `${path} (${why})`);
    // `-R` must open nothing that is closed on purpose.
    const isWhole =
      refused.length > PATHS_NAMED_MAX &&
      !found.some(([path, { isPrivate }]) => isPrivate === true || isSecret(path));
    const flag = isWhole ? '-R ' : '';
    const paths = (isWhole ? [this.source.dir] : refused.map(({ path }) => path))
      .map(pathForShell)
      .join(' ');
    const unlist = refused.some(({ why }) => why === SHUT_BY_LIST)
      ? `setfacl ${flag}-b ${paths} && `
      : '';
    const message = `these would be private, so a web server couldn’t read them: ${firstFew(names, PATHS_NAMED_MAX)}`;
    throw new WnError('invalid', message, {
      safe: 'nothing was changed',
      hint: `run chmod go-rwx on what is to be private; or, if every account on the servers may read them all: ${unlist}chmod ${flag}go+rX ${paths}`,
    });
  }

  private inBuild(path: string): string {
    return path.slice(this.source.folder.length + 1);
  }

  private typed(path: string): string {
    return `${this.source.dir.replace(/\/+$/, '')}/${path}`;
  }

  private refusal(path: string, why: string): WnError {
    return new WnError('invalid', `${this.typed(path)} can’t be shipped: ${why}`, {
      safe: 'nothing was changed',
      hint: 'take it out of the build',
    });
  }

  private changed(path: string): WnError {
    return new WnError('busy', `${this.typed(path)} has changed while wn was shipping it`, {
      hint: 'let the build finish, then run the command again',
    });
  }
}

/** The commit would change the build itself. */
function refuseOverlap(root: string, workspace: string, { dir, folder }: BuildSource): void {
  const target = join(realPathOrNull(workspace) ?? workspace, folder);
  if (pathInside(target, root) === null && pathInside(root, target) === null) return;
  throw new WnError('usage', `${dir} and the workspace’s folder ${folder} overlap`, {
    safe: 'nothing was changed',
    hint: 'write the build to a folder outside of the workspace',
  });
}
