/**
 * The one check for secrets, which each new byte passes on its way into the history. It finds what a
 * change adds. `scanSecrets.ts` applies it to the files on disk, and `draftSecrets.ts` to all other changes.
 */
import { orNull, WnError } from '../../core/errors.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import { named, say, type UserText } from '../../core/phrase.js';
import type { WorkDir } from '../../core/ports.js';
import { maskSecrets } from '../../core/text/secretPatterns.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isMedia } from './largeFiles.js';
import { renderNode } from '../text/renderFile.js';
import { allowSecretsCommand, secretAllowance, type CopySettings } from './allowedSecrets.js';
import { encryptionTest, readEncryptedFiles } from './encryptedFiles.js';
import { secretsIn, versionOnDisk, type CheckedFile, type LikelySecret } from './fileSecrets.js';
import { refusedTest } from './refusedSecrets.js';

export interface FoundSecret {
  readonly path: string;
  /** Such as `a private key`. */
  readonly looksLike: string;
}

/** Gives the committed versions of a file. It is called only if the new version has a secret. */
export type EarlierVersions = () => readonly CheckedFile[];

const NO_VERSIONS: EarlierVersions = () => [];

/** Each scan repeats the search while a file is left out. So in a large workspace it ends early. */
const SEARCHED_FILES_MAX = 2_000;
const SEARCHED_BYTES_MAX = 16 * 2 ** 20;

/**
 * The secrets of the kinds that no earlier version has, so that a renewed key goes on syncing. Also
 * those that are `isRefused`, until a version has them.
 */
export function secretsAddedTo(
  file: CheckedFile,
  earlier = NO_VERSIONS,
  isRefused: (secret: string) => boolean = () => false,
): readonly LikelySecret[] {
  const found = secretsIn(file);
  if (found.length === 0) return found;
  const had = secretsOfVersions(earlier, file.isPrivate);
  const kinds = new Set(had.map(({ kind }) => kind));
  const texts = new Set(had.map(({ text }) => text));
  return found.filter(
    ({ kind, text }) =>
      !kinds.has(kind) || (text !== undefined && !texts.has(text) && isRefused(text)),
  );
}

/** A version that is damaged, or hasn't arrived, has none. */
function secretsOfVersions(
  versions: EarlierVersions,
  isPrivate?: boolean,
): readonly LikelySecret[] {
  return versions().flatMap((each) => orNull(() => secretsIn({ ...each, isPrivate }, 'all')) ?? []);
}

/** A file as the workspace has it now. Empty if its content isn't here. */
export function committedVersions(
  state: FoldedState,
  { node, path }: { readonly node: NodeId; readonly path: string },
): readonly CheckedFile[] {
  const shown = orNull(() => renderNode(state, node, path));
  return shown?.type === 'file' ? [{ path, pieces: () => shown.pieces() }] : [];
}

export interface CheckedCopy {
  readonly dir: WorkDir;
  readonly settings: CopySettings;
  /** Null for a folder that is no workspace. */
  readonly committed: FoldedState | null;
  /** The paths that change together. A secret may have come from one of them. */
  readonly changedPaths?: () => readonly string[];
  /** True if files are as Git stores them, except those that `rememberDecryptedFiles` has named. */
  readonly isImport?: boolean | undefined;
}

/** Make a new one for each commit, since it remembers what it has read. */
export class SecretCheck {
  private filterOf: ReturnType<typeof encryptionTest> | undefined;
  private shared: ReadonlySet<string> = new Set();
  private committedSecrets: ReadonlySet<string> | undefined;
  private readonly wasRefused: ((secret: string) => boolean) | undefined;

  constructor(private readonly copy: CheckedCopy) {
    this.wasRefused = copy.settings.ports && refusedTest(copy.settings.ports.storage);
  }

  /** Both `inContent` and `encryptedByGit`. */
  find(file: CheckedFile, earlier?: EarlierVersions): LikelySecret | null {
    return this.inContent(file, earlier) ?? this.encryptedByGit(file.path, earlier !== undefined);
  }

  /** The first secret that the name or the content adds to the history. */
  inContent(file: CheckedFile, earlier?: EarlierVersions): LikelySecret | null {
    if (this.isAllowed(file.path)) return null;
    const added = secretsAddedTo(file, earlier, this.wasRefused);
    const isNew = ({ text }: LikelySecret): boolean =>
      text === undefined || !(this.committedSecrets ??= this.searchCommitted()).has(text);
    return added.find(isNew) ?? null;
  }

  /** Git keeps such a file encrypted, and `wn` would send its plain text. */
  encryptedByGit(path: string, isEdit: boolean): LikelySecret | null {
    const { dir, settings, changedPaths, isImport } = this.copy;
    if (this.filterOf === undefined) {
      const encrypted = settings.ports ? readEncryptedFiles(settings.ports.storage) : [];
      this.shared = new Set(encrypted.flatMap((file) => (file.isShared ? file.path : [])));
      const recorded = new Map(encrypted.map((file) => [file.path, file.filter]));
      this.filterOf = isImport
        ? (each) => recorded.get(each) ?? null
        : encryptionTest(dir, encrypted, changedPaths?.());
    }
    const filter = this.filterOf(path);
    if (filter === null || this.isAllowed(path)) return null;
    const isShared = isEdit && this.shared.has(path);
    return isShared ? null : { kind: `a secret that Git encrypts (filter=${filter})` };
  }

  /** For a change that is made whole or not at all. */
  refusal(secrets: readonly ChangeSecret[]): SecretError {
    const { path } = secrets[0]!;
    // The hint must not print a token that is in the name.
    if (maskSecrets(path) !== path) return new SecretError(secrets);
    return new SecretError(secrets, allowSecretsCommand(this.copy.settings, path));
  }

  private isAllowed(path: string): boolean {
    return secretAllowance(this.copy.settings, path) === 'allowed';
  }

  /** Every member has these already. So they may be copied, or moved to another file. */
  private searchCommitted(): ReadonlySet<string> {
    const { committed, dir, changedPaths } = this.copy;
    const texts = new Set<string>();
    if (committed === null) return texts;
    const { view } = committed;
    const changed = (changedPaths?.() ?? []).flatMap((path) => view.entry(path) ?? []);
    let [files, bytes] = [0, 0];
    for (const entries of [changed, view.walk('')]) {
      for (const entry of entries) {
        const { path, type } = entry;
        if (++files > SEARCHED_FILES_MAX || bytes > SEARCHED_BYTES_MAX) return texts;
        const stat = type === 'file' && !isMedia(path) ? orNull(() => dir.stat(path)) : undefined;
        if (stat === undefined || (stat?.size ?? 0) > TEXT_BYTES_MAX) continue;
        bytes += stat?.size ?? 0;
        // A file is much quicker to read than its history, and shows whether that is worth it.
        const isUnchanged = entries !== changed && stat !== null;
        if (isUnchanged && !orNull(() => secretsIn(versionOnDisk(dir, path, stat)).length))
          continue;
        const versions = () => committedVersions(committed, entry);
        for (const { text = '' } of secretsOfVersions(versions, stat?.isPrivate)) texts.add(text);
      }
    }
    return texts;
  }
}

type Workspace = { readonly replica: Replica; readonly dir: WorkDir };

export function secretCheckOf({ replica, dir }: Workspace): SecretCheck {
  return new SecretCheck({ dir, settings: replica, committed: replica });
}

/** The secret that a file would add beyond its committed version, if it has one. */
export function uncommittedSecret(
  work: Workspace,
  file: CheckedFile,
  check = secretCheckOf(work),
): ChangeSecret | null {
  const { path } = file;
  const entry = work.replica.view.entry(path);
  const earlier = entry === null ? undefined : () => committedVersions(work.replica, entry);
  const secret = check.find(file, earlier);
  return secret && { path, looksLike: secret.kind, isEdit: entry !== null };
}

/** For content that enters the history in another form than as its file's ops. Throws `secret`. */
export function refuseUncommittedSecret(work: Workspace, file: CheckedFile): void {
  const check = secretCheckOf(work);
  const secret = uncommittedSecret(work, file, check);
  if (secret !== null) throw check.refusal([secret]);
}

export interface ChangeSecret extends FoundSecret {
  /** True if the file keeps its name, and the secret is in its new text. */
  readonly isEdit?: boolean;
}

export function secretText({ path, looksLike, isEdit }: ChangeSecret): UserText {
  return say`${isEdit === true ? 'the change of ' : ''}${named(maskSecrets(path))} looks like ${looksLike}`;
}

/** Refuses a change before any of it is committed or sent. */
export class SecretError extends WnError {
  constructor(
    readonly secrets: readonly ChangeSecret[],
    /** The command that lets such files in from now on. */
    allowing?: UserText,
  ) {
    const advice = 'every member could read it, so leave the secret out';
    super('secret', secretText(secrets[0]!), {
      safe: 'nothing was committed',
      hint: allowing ? say`${advice}; to allow secrets there from now on: ${allowing}` : advice,
      details: { secrets: secrets.map(({ path, looksLike }) => ({ path, looksLike })) },
    });
  }
}
