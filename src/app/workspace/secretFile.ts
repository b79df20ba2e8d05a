/** Writes files with secrets, such as tickets and recovery keys. */
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import type { UserText } from '../../core/phrase.js';
import { createFileIfAbsent } from '../../node/disk/durable.js';
import { toFileError } from '../../node/disk/faults.js';

/** Writes a new file atomically, readable by its owner only. Throws `exists` or another error. */
export async function writeSecretFile(file: string, text: string, hint: UserText): Promise<void> {
  const isNew = await createFileIfAbsent(file, utf8(text)).catch((error: unknown) => {
    throw toFileError(error, file, { hint });
  });
  if (!isNew) throw new WnError('exists', `${file} exists already`, { hint });
}
