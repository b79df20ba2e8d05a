/**
 * Turns the operating system's error codes into the program's own errors. With a single table, a
 * full disk reads the same everywhere. A caller that expects an error, such as a missing file,
 * checks `errnoOf` first.
 */
import { nullIfThrows, WnError, type ErrorCode, type WnErrorOptions } from '../../core/errors.js';
import { shell, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { SYSTEM } from '../system/current.js';

const SYSTEM_CODE = /^E[A-Z0-9]+$/;
/** What Node.js says for an error that it has no name for, such as EDQUOT. */
const UNNAMED_CODE = /^(?:UNKNOWN|Unknown system error (-?\d+))$/;

/** The code (`ENOENT`, …); undefined for an error that isn't the operating system's. */
export function errnoOf(error: unknown): string | undefined {
  if (!(error instanceof Error) || !('code' in error)) return undefined;
  const { code, errno } = error as NodeJS.ErrnoException;
  if (typeof code !== 'string') return undefined;
  if (SYSTEM_CODE.test(code)) return code;
  const unnamed = UNNAMED_CODE.exec(code);
  if (unnamed === null) return undefined;
  return SYSTEM.files.errorNames[Math.abs(errno ?? Number(unnamed[1]))] ?? code;
}

/** True if the file, or a folder on the way to it, isn't there. */
export function isMissingFileError(error: unknown): boolean {
  const errno = errnoOf(error);
  return errno === 'ENOENT' || errno === 'ENOTDIR';
}

/** The result of `work`. Null if the file, or a folder on the way to it, isn't there. */
export function unlessMissing<T>(work: () => T): T | null {
  return nullIfThrows(isMissingFileError, work);
}

/** Runs `work` on a file or folder. Throws the system's errors as `toFileError` converts them. */
export function withFileErrors<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw toFileError(error, path);
  }
}

/** For a step that some disks or users can't take, and that the work doesn't depend on. */
export function ignoringSystemErrors<T>(step: () => T): T | undefined {
  try {
    return step();
  } catch (error) {
    if (errnoOf(error) === undefined) throw error;
    return undefined;
  }
}

interface Fault {
  readonly code: ErrorCode;
  readonly message: (path: string) => string;
  readonly hint?: UserText;
}

/** Advice for a disk that takes no writes. */
export const READ_ONLY_HINT =
  'mount it for writing, or copy the whole folder to a disk that takes writes and work there';

const diskFull: Fault = {
  code: 'disk_full',
  message: () => 'the disk is full; nothing that was acknowledged is lost',
  hint: 'free space and run the command again',
};
const overQuota: Fault = {
  code: 'disk_full',
  message: () => 'the disk is full: your quota is used up; nothing that was acknowledged is lost',
  hint: 'free space there, or have the quota raised, and run the command again',
};
const noPermission: Fault = {
  code: 'unreadable',
  message: (path) => `no permission for '${path}'; nothing was changed`,
  hint: say`see its owner and mode with \`${shell`ls -ld`}\``,
};
/** A wrong owner or mode would give EACCES. */
const noConsent: Fault = {
  ...noPermission,
  hint: say`allow node, or your terminal, to use the folder in System Settings > Privacy & Security > Files & Folders; or see with \`${shell`ls -ldO`}\` whether the file is locked`,
};
const tooManyFiles: Fault = {
  code: 'failed',
  message: (path) => `too many files are open to reach '${path}'; nothing was changed`,
  hint: 'raise the limit (`ulimit -n`) and run the command again',
};

const FAULTS: Readonly<Record<string, Fault>> = {
  ENOSPC: diskFull,
  EDQUOT: overQuota,
  EACCES: noPermission,
  EPERM: noPermission,
  EMFILE: tooManyFiles,
  ENFILE: tooManyFiles,
  EROFS: {
    code: 'read_only',
    message: (path) => `can’t write '${path}': the file system is read-only; nothing was changed`,
    hint: READ_ONLY_HINT,
  },
  EIO: {
    code: 'unreadable',
    message: (path) => `the disk failed at '${path}'`,
    hint: say`check the disk; \`${wn('fsck')}\` shows what is damaged`,
  },
  ELOOP: { code: 'unreadable', message: (path) => `'${path}' is a symlink, which isn’t followed` },
  ENAMETOOLONG: { code: 'invalid', message: (path) => `the name of '${path}' is too long` },
};

/**
 * Converts an error at `path`, which is shown as given. An error that doesn't come from the
 * operating system is returned unchanged: it is ours already, or a bug.
 */
export function toFileError(error: unknown, path: string, options: WnErrorOptions = {}): unknown {
  const errno = errnoOf(error);
  if (errno === undefined || error instanceof WnError) return error;
  const fault = errno === 'EPERM' && SYSTEM.programs.needsConsent ? noConsent : FAULTS[errno];
  if (fault === undefined) {
    return new WnError('unreadable', `can’t use '${path}' (${errno})`, {
      ...options,
      cause: error,
    });
  }
  const hint = fault.hint ?? options.hint;
  return new WnError(fault.code, fault.message(path), { ...options, hint, cause: error });
}
