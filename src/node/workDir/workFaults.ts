/** Errors about files of the working directory that can't be read or changed. */
import { TO_LEAVE_OUT } from '../../core/innerRepository.js';
import { adviceText, WnError, type Advice } from '../../core/errors.js';
import type { Path } from '../../core/ports.js';
import { say } from '../../core/phrase.js';
import { errnoOf, toFileError } from '../disk/faults.js';
import { SYSTEM } from '../system/current.js';

const BAD_NAME = 'the file system takes no such name';
const IN_CLOUD = 'the system can’t get at it, perhaps because it is only in a cloud';

/** Errors that concern one file and say nothing of the others, unlike a full disk. */
const OF_PATH: Readonly<Record<string, string>> = {
  EACCES: 'no permission',
  EPERM: 'no permission',
  EROFS: 'the file system is read-only there',
  ENAMETOOLONG: 'its name is too long here',
  EINVAL: BAD_NAME,
  EILSEQ: BAD_NAME,
  EFBIG: 'it is too large for the file system',
  EBUSY: 'the system uses what stands there, as a mount point',
  EXDEV: 'it would have to move to another disk',
  ETXTBSY: 'the program that stands there is running',
  ESTALE: 'the network drive has lost track of it',
  EUCLEAN: 'the file system is damaged there',
  ENOMEDIUM: 'the drive has no disk',
  ENOKEY: 'it is encrypted, and locked',
  // Windows' errors for such files, and EDEADLK of macOS, have no names in Node.js.
  UNKNOWN: IN_CLOUD,
  'Unknown system error -11': IN_CLOUD,
  ETIMEDOUT: IN_CLOUD,
};

/** Like `toFileError`, for a file of the working directory. */
export function toWorkFileError(error: unknown, path: Path): unknown {
  if (isOpenElsewhere(error)) {
    const ofPath = 'another program has it open, or it is read-only';
    return new WnError('unreadable', `can’t change '${path}': ${ofPath}`, {
      safe: 'nothing is lost',
      hint: 'close the file, then run the command again',
      ofPath,
      cause: error,
    });
  }
  const ofPath = OF_PATH[errnoOf(error) ?? ''];
  return toFileError(error, path, ofPath === undefined ? {} : { ofPath });
}

function isOpenElsewhere(error: unknown): boolean {
  if (SYSTEM.files.replacesOpenFiles) return false;
  const errno = errnoOf(error);
  return (
    errno === 'EBUSY' ||
    (errno === 'EPERM' && (error as NodeJS.ErrnoException).syscall === 'rename')
  );
}

export function pathTakenError(path: Path): WnError {
  return new WnError('exists', `there is something at '${path}' already; it was left as it is`);
}

export function changedMeanwhileError(path: Path): WnError {
  return new WnError('busy', `'${path}' was changed by another program just now; it is kept`, {
    hint: 'run the command again',
  });
}

export function fileInUseError(path: Path, why: Advice): WnError {
  const ofPath = adviceText(why);
  return new WnError('busy', say`'${path}' was left as it is, because ${ofPath}`, {
    hint: `${why.isInUse ? 'close the file, ' : ''}then run the command again`,
    ofPath,
  });
}

export function fileGoneError(path: Path): WnError {
  return new WnError('not_found', `there is no file '${path}'`, { ofPath: 'it is gone' });
}

export function fileTooLargeError(path: Path, size: number, bytesMax: number): WnError {
  const message = `'${path}' has ${size} bytes; such a file may have ${bytesMax}`;
  const ofPath = 'what stands there is too large';
  return new WnError('too_large', message, { hint: TO_LEAVE_OUT, ofPath });
}

export function noSymlinksError(path: Path): WnError {
  return cannotMake(path, 'the disk keeps no links');
}

export function badFileNameError(path: Path): WnError {
  return cannotMake(path, BAD_NAME);
}

function cannotMake(path: Path, ofPath: string): WnError {
  return new WnError('unreadable', `'${path}' can’t be made: ${ofPath}`, { ofPath });
}

export function behindSymlinkError(path: Path, folder: Path): WnError {
  return new WnError('unreadable', `'${path}' is behind the symlink '${folder}': not followed`);
}
