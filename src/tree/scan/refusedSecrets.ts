/**
 * Remembers the secrets that a commit has left out. If a colleague then commits a secret of that kind
 * to the same file, the one here would otherwise pass for a renewed key.
 */
import { utf8 } from '../../core/bytes.js';
import { crc32c } from '../../core/encoding/crc32c.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { Storage } from '../../core/ports.js';

/** Has only checksums, which don't give a token away. A chance match costs one more question. */
const RECORD_PATH = 'tree/refused-secrets.json';
const REMEMBERED_MAX = 1_000;

const checksumOf = (secret: string): number => crc32c(utf8(secret));

/** The result reads the record once, when it is first asked. */
export function refusedTest(storage: Storage): (secret: string) => boolean {
  let checksums: ReadonlySet<number> | undefined;
  return (secret) =>
    (checksums ??= new Set(readJsonList<number>(storage, RECORD_PATH))).has(checksumOf(secret));
}

export async function rememberRefusedSecrets(
  storage: Storage,
  secrets: readonly string[],
): Promise<void> {
  if (secrets.length === 0) return;
  const all = new Set([...readJsonList<number>(storage, RECORD_PATH), ...secrets.map(checksumOf)]);
  await writeJsonList(storage, RECORD_PATH, [...all].slice(-REMEMBERED_MAX));
}
