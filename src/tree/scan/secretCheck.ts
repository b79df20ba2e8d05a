/**
 * The one check for secrets, which each new byte passes on its way into the history. It finds what a
 * change adds. `scanSecrets.ts` applies it to the files on disk, and `draftSecrets.ts` to all other changes.
 */
import { lowerBound } from '../../core/collections.js';
import { orNull, WnError } from '../../core/errors.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import { named, say, type UserText } from '../../core/phrase.js';
import type { WorkDir } from '../../core/ports.js';
import { maskSecrets } from '../../core/text/secretPatterns.js';
import { liveOpLocationsOnNode } from '../../repo/fold/api.js';
import {
  momentOfCommit,
  momentWithout,
  stateAtMomentSync,
  type FoldedState,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isMedia } from './largeFiles.js';
import { renderNode } from '../text/renderFile.js';
import { allowSecretsCommand, secretAllowance, type CopySettings } from './allowedSecrets.js';
import { encryptionTest, readEncryptedFiles } from './encryptedFiles.js';
import { secretsIn, versionOnDisk, type CheckedFile, type LikelySecret } from './fileSecrets.js';

export interface FoundSecret {
  readonly path: string;
  /** Such as `a private key`. */
  readonly looksLike: string;
}

export interface VersionOfNode extends CheckedFile {
  readonly node: NodeId;
}

/** Gives the committed versions of a file. It is called only if the new version has a secret. */
export type EarlierVersions = () => readonly VersionOfNode[];

const NO_VERSIONS: EarlierVersions = () => [];

/** Each scan repeats the search while a file is left out. So in a large workspace it ends early. */
const SEARCHED_FILES_MAX = 2_000;
const SEARCHED_BYTES_MAX = 16 * 2 ** 20;

/** A secret that the history has, with a file that has it. */
interface CommittedSecret extends LikelySecret {
  readonly file: VersionOfNode;
}

/** A version that is damaged, or hasn't arrived, has none. */
function secretsOfVersions(
  versions: readonly VersionOfNode[],
  isPrivate?: boolean,
): readonly CommittedSecret[] {
  return versions.flatMap((version) => {
    const file = { ...version, isPrivate };
    return (orNull(() => secretsIn(file, 'all')) ?? []).map((secret) => ({ ...secret, file }));
  });
}

/** What consent is given for. A name such as `.env` is let in once. */
export const identityOf = ({ kind, text }: LikelySecret): string => text ?? kind;

/** Whether a commit of this device has brought a secret into its file. */
function isOwnSecret(replica: Replica, { file, text }: CommittedSecret): boolean {
  const { history, strong, device } = replica;
  const ordinary = Array.from(liveOpLocationsOnNode(replica, file.node), ({ ref, at }) => ({
    author: history.log(ref.log)!.dev,
    at,
    commit: () => ref,
  }));
  const decided = Array.from(strong.history.commits({ node: file.node }), (entry) => ({
    ...entry,
    commit: () => strong.history.commit(entry.index),
  }));
  const all = [...ordinary, ...decided];
  const own = all.filter(({ author }) => author === device).sort((a, b) => (a.at < b.at ? -1 : 1));
  if (own.length === all.length) return true;
  const lacksIt = (at: number, when: 'before' | 'after'): boolean => {
    const commit = own[at]!.commit();
    const after = momentOfCommit(replica, commit);
    const state = stateAtMomentSync(
      replica,
      when === 'after' ? after : momentWithout(after, commit),
    );
    return secretsOfVersions(committedVersions(state, file), file.isPrivate).every(
      (secret) => secret.text !== text,
    );
  };
  const first = lowerBound(own.length, (at) => lacksIt(at, 'after'));
  return first < own.length && lacksIt(first, 'before');
}

/** A file as the workspace has it now. Empty if its content isn't here. */
export function committedVersions(
  state: FoldedState,
  { node, path }: { readonly node: NodeId; readonly path: string },
): readonly VersionOfNode[] {
  const shown = orNull(() => renderNode(state, node, path));
  return shown?.type === 'file' ? [{ node, path, pieces: () => shown.pieces() }] : [];
}

export interface CheckedCopy {
  readonly dir: WorkDir;
  readonly settings: CopySettings;
  /** Null for a folder that is no workspace. */
  readonly committed: Replica | null;
  /** The paths that change together. A secret may have come from one of them. */
  readonly changedPaths?: () => readonly string[];
  /** True if files are as Git stores them, except those that `rememberDecryptedFiles` has named. */
  readonly isImport?: boolean | undefined;
}

/** Make a new one for each commit, since it remembers what it has read. */
export class SecretCheck {
  private filterOf: ReturnType<typeof encryptionTest> | undefined;
  private shared: ReadonlySet<string> = new Set();
  private committedSecrets: ReadonlyMap<string, readonly CommittedSecret[]> | undefined;

  constructor(private readonly copy: CheckedCopy) {}

  /** Both `inContent` and `encryptedByGit`. */
  find(file: CheckedFile, earlier?: EarlierVersions): LikelySecret | null {
    return this.inContent(file, earlier) ?? this.encryptedByGit(file.path, earlier !== undefined);
  }

  /**
   * The first secret that the name or the content adds to the history. Consent is for one secret. So a
   * new one passes only in the place of one that this device has committed, as a renewed key does.
   */
  inContent(file: CheckedFile, earlier = NO_VERSIONS): LikelySecret | null {
    if (this.isAllowed(file.path)) return null;
    const found = secretsIn(file);
    if (found.length === 0) return null;
    const had = Map.groupBy(secretsOfVersions(earlier(), file.isPrivate), identityOf);
    const added = found.filter((secret) => !had.has(identityOf(secret)));
    for (const secret of found) had.delete(identityOf(secret));
    const gone = [...had.values()].flatMap(([first]) => (first!.text === undefined ? [] : first!));
    const goneByKind = Map.groupBy(gone, ({ kind }) => kind);
    const passes = ({ kind, text }: LikelySecret): boolean => {
      if (text === undefined) return false;
      if (this.filesWith(text).length > 0) return true;
      const candidates = goneByKind.get(kind) ?? [];
      while (candidates.length > 0) if (this.isRenewable(candidates.pop()!)) return true;
      return false;
    };
    return added.find((secret) => !passes(secret)) ?? null;
  }

  /** A copy of a colleague's sample doesn't become this device's secret. */
  private isRenewable(secret: CommittedSecret): boolean {
    const others = this.filesWith(secret.text!).filter(
      ({ file }) => file.node !== secret.file.node,
    );
    return [secret, ...others].every((each) => isOwnSecret(this.copy.committed!, each));
  }

  private filesWith(secret: string): readonly CommittedSecret[] {
    return (
      (this.committedSecrets ??= Map.groupBy(this.searchCommitted(), identityOf)).get(secret) ?? []
    );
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
  private *searchCommitted(): Generator<CommittedSecret> {
    const { committed, dir, changedPaths } = this.copy;
    if (committed === null) return;
    const { view } = committed;
    const changed = (changedPaths?.() ?? []).flatMap((path) => view.entry(path) ?? []);
    let [files, bytes] = [0, 0];
    for (const entries of [changed, view.walk('')]) {
      for (const entry of entries) {
        const { path, type } = entry;
        if (++files > SEARCHED_FILES_MAX || bytes > SEARCHED_BYTES_MAX) return;
        const stat = type === 'file' && !isMedia(path) ? orNull(() => dir.stat(path)) : undefined;
        if (stat === undefined || (stat?.size ?? 0) > TEXT_BYTES_MAX) continue;
        bytes += stat?.size ?? 0;
        // A file is much quicker to read than its history, and shows whether that is worth it.
        const isUnchanged = entries !== changed && stat !== null;
        if (isUnchanged && !orNull(() => secretsIn(versionOnDisk(dir, path, stat)).length))
          continue;
        yield* secretsOfVersions(committedVersions(committed, entry), stat?.isPrivate);
      }
    }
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
