/**
 * Applies the check for secrets to a CI job's change. The job has no copy, and an anchor plans the
 * change. So the job checks the typed text itself, before any of it leaves the machine.
 */
import { utf8 } from '../../core/bytes.js';
import { nullOn } from '../../core/errors.js';
import { secretsIn, type CheckedFile } from '../../tree/scan/fileSecrets.js';
import { identityOf, SecretError } from '../../tree/scan/secretCheck.js';
import type { RunnerAccess, RunnerChange, RunnerNewFile } from './access.js';

function typedVersion(path: string, texts: readonly string[]): CheckedFile {
  return { path, pieces: () => [utf8(texts.join('\n'))] };
}

/** Throws `secret`. The result needs no second check in a temporary copy. */
export function checkedNewFile(file: RunnerNewFile): RunnerNewFile {
  const { title, body, assignments, folder, takesSecrets } = file;
  const path = title === null ? file.path : 'the task';
  const typed = typedVersion(folder ? '' : path, [body, title ?? '', ...assignments]);
  const [secret] = takesSecrets === true ? [] : secretsIn(typed);
  if (secret !== undefined) throw new SecretError([{ path, looksLike: secret.kind }]);
  return { ...file, takesSecrets: true };
}

/** Like `checkedNewFile`. Reads the file only if the change has a secret, which the file may have already. */
export async function checkedChange(
  access: Pick<RunnerAccess, 'readFile'>,
  change: RunnerChange,
): Promise<RunnerChange> {
  const { path, assignments, timeoutMs } = change;
  const found = change.takesSecrets === true ? [] : secretsIn(typedVersion(path, assignments));
  if (found.length > 0) {
    const pieces: Uint8Array[] = [];
    const keep = (piece: Uint8Array): Promise<void> =>
      Promise.resolve(void pieces.push(Buffer.from(piece)));
    await access
      .readFile({ path, at: null, strong: false, timeoutMs }, keep)
      .catch(nullOn('invalid', 'usage'));
    const had = new Set(secretsIn({ path, pieces: () => pieces }, 'all').map(identityOf));
    const secret = found.find((each) => !had.has(identityOf(each)));
    if (secret !== undefined)
      throw new SecretError([{ path, looksLike: secret.kind, isEdit: true }]);
  }
  return { ...change, takesSecrets: true };
}
