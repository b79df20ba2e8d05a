/** Names of files in a storage, checked where adapters make a path, a key or an option of them. */
import { WnError } from '../../core/errors.js';

const NAME = /^[a-z0-9][a-z0-9._-]{0,79}(\/[a-z0-9][a-z0-9._-]{0,79}){0,2}$/;

/** Throws `invalid` for a name that `FileStorage` doesn't allow. */
export function checkStoredName(name: string): void {
  if (NAME.test(name)) return;
  throw new WnError('invalid', `not a name for a stored file: ${JSON.stringify(name)}`);
}

/** The error of `FileStorage.put` for a file that it must not replace. */
export function nameTakenError(name: string): WnError {
  return new WnError('exists', `the storage already has a file ${name}`, { details: { name } });
}

/** The folders `a/b` that these files are in. */
export function foldersOf(names: readonly string[]): readonly string[] {
  return [...new Set(names.flatMap((name) => /^[^/]+\/[^/]+(?=\/)/.exec(name) ?? []))];
}
