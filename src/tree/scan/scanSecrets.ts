/** Applies the check for secrets to the changes on disk. A commit leaves out each file that adds one. */
import { utf8 } from '../../core/bytes.js';
import { orNull, pathFaultOrThrow, type Advice } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { TO_LEAVE_OUT } from '../../core/innerRepository.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { say } from '../../core/phrase.js';
import type { WorkDir } from '../../core/ports.js';
import { isOwned } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import type { Findings } from './moves.js';
import type { ScannedItem } from './scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { textOfEntry } from '../text/editedBase.js';
import { allowSecretsCommand, secretAllowance, type CopySettings } from './allowedSecrets.js';
import {
  hasSecretName,
  isPasswordDatabase,
  placeOfSecret,
  mayHaveSecretAt,
  versionOnDisk,
  type CheckedFile,
  type LikelySecret,
} from './fileSecrets.js';
import {
  committedVersions,
  SecretCheck,
  type VersionOfNode,
  type FoundSecret,
} from './secretCheck.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

/** What the user has said about files that look like secrets. */
export interface SecretConsent {
  /** The files to commit anyway. A folder here covers nothing. */
  readonly allowedSecrets?: ReadonlySet<string> | undefined;
  /** Lets in password databases, and raises the size limits that aren't set. */
  readonly allFiles?: boolean;
  /** The paths that the command was given. */
  readonly under?: readonly string[] | undefined;
  /** Set for a strong commit, which can't record moves. A file at a known path is an edit then. */
  readonly keepsPaths?: boolean;
  /** The files come from Git's history. No other device has this workspace yet, so no edit is concurrent. */
  readonly isImport?: boolean;
  /** Called for each file that is let in although it looks like a secret. */
  readonly onSecret?: (secret: FoundSecret) => void;
}

type ScannedFolder =
  | { readonly dir: WorkDir; readonly replica: Replica; readonly state: TreeState }
  /** A folder that is no workspace yet. */
  | { readonly dir: WorkDir; readonly replica: CopySettings; readonly state?: undefined };

export class ScanSecrets {
  /** The files that Git encrypts, and that the user has let in. */
  readonly shared: string[] = [];
  private readonly check: SecretCheck;

  constructor(
    private readonly folder: ScannedFolder,
    private readonly findings: Findings,
    private readonly consent: SecretConsent,
  ) {
    const { added, modified, vanished } = findings.found;
    this.check = new SecretCheck({
      dir: folder.dir,
      isImport: consent.isImport,
      settings: folder.replica,
      committed: folder.state === undefined ? null : folder.replica,
      changedPaths: () => [...vanished, ...modified, ...added].map(({ path }) => path),
    });
  }

  /** For an added or a modified item. Of a new file that is left to the commit, `afterReading` checks the content. */
  refusalOf(item: ScannedItem): HeldPath | null {
    const { path, type, stat } = item;
    if (type !== 'file') return null;
    const entries = this.entriesOf(path);
    const isUnchanged = entries.some(({ hash }) => hash === item.hash);
    if (isUnchanged && (item.hash === this.entryAt(path)?.hash || !hasSecretName(path)))
      return null;
    const earlier = (): readonly VersionOfNode[] =>
      entries.flatMap((each) => this.versionsOf(each));
    const isRead = entries.length > 0 || item.isLeftToCommit !== true;
    try {
      const file = versionOnDisk(this.folder.dir, path, stat);
      const inContent =
        isRead && this.mayAddSecret(item, file) ? this.check.inContent(file, earlier) : null;
      const encrypted = isUnchanged ? null : this.check.encryptedByGit(path, entries.length > 0);
      const refusal = this.judge(file, inContent ?? encrypted);
      if (refusal === null && encrypted !== null) this.shared.push(path);
      return refusal;
    } catch (error) {
      // The commit might succeed in reading it a moment later.
      return heldPath('unreadable', path, pathFaultOrThrow(error));
    }
  }

  afterReading({ path, stat: { isPrivate } }: ScannedItem, bytes: Uint8Array): HeldPath | null {
    const file = { path, isPrivate, pieces: () => [bytes] };
    return this.judge(file, this.check.inContent(file));
  }

  /** If the scan has cut a large file, only its new chunks can add one. */
  private mayAddSecret({ path, outline }: ScannedItem, file: CheckedFile): boolean {
    const [{ folder }, entry] = [this, this.entryAt(path)];
    if (outline === undefined || entry === undefined || folder.state === undefined) return true;
    const blob = folder.replica.view.blobOf(entry.node);
    const known = new Set(blob && folder.replica.blobs.chunksOf(blob));
    return mayHaveSecretAt(
      folder.dir,
      file,
      outline.chunks.filter(({ hash }) => !known.has(hash)),
    );
  }

  private entryAt(path: string): TreeEntry | undefined {
    const entry = this.folder.state?.entries.get(path);
    return entry?.type === 'file' ? entry : undefined;
  }

  /** The file that had this path, and the one that has moved here. */
  private entriesOf(path: string): readonly TreeEntry[] {
    return [this.entryAt(path), this.findings.moves.moved.get(path)].flatMap((each) => each ?? []);
  }

  /** Also the version that was on disk: a colleague may have removed a secret that is still there. */
  private versionsOf(entry: TreeEntry): readonly VersionOfNode[] {
    const { folder } = this;
    if (folder.state === undefined) return [];
    const pieces = (): readonly Uint8Array[] => [utf8(textOfEntry(folder.replica, entry) ?? '')];
    return [
      ...committedVersions(folder.replica, entry),
      { node: entry.node, path: entry.path, pieces },
    ];
  }

  private judge(file: CheckedFile, secret: LikelySecret | null): HeldPath | null {
    const { path } = file;
    const { allowedSecrets, allFiles, under, onSecret } = this.consent;
    if (secret === null || (allFiles === true && isPasswordDatabase(path))) return null;
    const isMovedIn = secretAllowance(this.folder.replica, path) === 'moved in';
    const looksLike = secret.kind;
    if (allowedSecrets?.has(path) !== true && !(isMovedIn && under?.includes(path) === true)) {
      return { ...heldPath('secret', path, this.advice(file, secret, isMovedIn)), looksLike };
    }
    onSecret?.({ path, looksLike });
    return null;
  }

  private advice(checked: CheckedFile, { kind, text }: LikelySecret, isMovedIn: boolean): Advice {
    const { path } = checked;
    const file = [workspacePath(path)];
    if (isMovedIn) {
      return {
        message: `looks like ${kind}, and another device has moved its folder here`,
        repair: say`${wn('commit', file)} takes it, and every member can then read it; ${TO_LEAVE_OUT}`,
      };
    }
    const entries = this.entriesOf(path);
    const strong = this.consent.keepsPaths === true || entries.some((each) => this.isStrong(each));
    const taking = say`${wn('commit', file, { force: true, ...(strong && { strong }) })} takes it, and every member can then read it; to take such files from now on: ${allowSecretsCommand(this.folder.replica, path)}`;
    if (entries.length === 0 || text === undefined)
      return { message: `looks like ${kind}`, repair: say`${taking}; ${TO_LEAVE_OUT}` };
    const place = placeOfSecret(checked, text);
    const message = `its change looks like ${kind}${typeof place === 'number' ? `, in line ${place}` : ''}`;
    if (place === 'binary') return { message, repair: taking };
    // SQLite keeps the bytes of a deleted row.
    const erasing = place === 'sqlite' ? ', and run VACUUM on it' : '';
    return { message, repair: say`remove that from the file${erasing}; or ${taking}` };
  }

  /** The hint must then name a strong commit, or an ordinary one would ask for that in turn. */
  private isStrong({ node }: TreeEntry): boolean {
    const { folder } = this;
    const strong = folder.state && orNull(() => folder.replica.view.record(node).strong);
    return strong != null && isOwned(strong, BODY_FIELD_PATH);
  }
}
