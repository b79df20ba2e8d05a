/**
 * A second copy of the file `config`, which no other device has. People edit that file, so it can't
 * have a checksum. An edit changes the file's time, and a bad disk doesn't.
 */
import { equalBytes, utf8 } from '../../core/bytes.js';
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { Storage } from '../../core/ports.js';
import { tryOr } from '../../core/errors.js';
import { decodeStrictly } from '../../core/text/encodings.js';

export const SPARE_CONFIG_PATH = 'config-spare';

export type ConfigSource = Pick<Storage, 'readSync' | 'modifiedMs'>;

interface Spare {
  readonly text: string;
  /** The time of `config` when it had this text. Null if the disk tells none. */
  readonly modifiedMs: number | null;
}

/** The content of `config` when wn last found it valid. Null if that is unknown. */
export function readSpareConfig(storage: ConfigSource): Uint8Array | null {
  const spare = readSpare(storage);
  return spare && utf8(spare.text);
}

/** The content of `config` in UTF-8, or that of the spare copy if `isDamaged`. */
export function readConfigBytes(storage: ConfigSource): {
  readonly bytes: Uint8Array | null;
  readonly isDamaged: boolean;
} {
  const [saved, spare] = [storage.readSync('config'), readSpare(storage)];
  // An edit in UTF-16 has NULs, and would otherwise look like a wiped file.
  const bytes = saved && tryOr(saved, () => utf8(decodeStrictly(saved, 'config')));
  const good = utf8(spare?.text ?? '');
  if (spare === null || (bytes !== null && equalBytes(bytes, good)))
    return { bytes, isDamaged: false };
  const isWiped = bytes === null || bytes.byteLength === 0 || bytes.includes(0);
  // File times are coarse, so a quick edit may keep the time. It rarely keeps the length, too.
  const isDamaged =
    isWiped ||
    (storage.modifiedMs?.('config') === spare.modifiedMs &&
      (bytes.byteLength === good.byteLength ||
        equalBytes(bytes, good.subarray(0, bytes.byteLength))));
  return { bytes: isDamaged ? good : bytes, isDamaged };
}

/** True if the spare copy has this content, and the present time of `config`. */
export function isSpareCurrent(storage: ConfigSource, bytes: Uint8Array): boolean {
  const spare = readSpare(storage);
  return spare?.modifiedMs === timeOf(storage) && equalBytes(utf8(spare.text), bytes);
}

/** Call this while `config` has these bytes. Losing the write does no harm, so it isn't synced. */
export function writeSpareConfig(storage: Storage, bytes: Uint8Array): Promise<void> {
  const spare: Spare = { text: Buffer.from(bytes).toString('utf8'), modifiedMs: timeOf(storage) };
  return storage.replace(SPARE_CONFIG_PATH, encodeCheckedJson(spare), false);
}

function timeOf(storage: ConfigSource): number | null {
  return storage.modifiedMs?.('config') ?? null;
}

function readSpare(storage: ConfigSource): Spare | null {
  const spare = decodeCheckedJson(storage.readSync(SPARE_CONFIG_PATH)) as Spare | null;
  return typeof spare?.text === 'string' ? spare : null;
}
