/** Heals `config`, `format` and `place`, which belong to this copy alone, so that no sync can bring them back. */
import { utf8 } from '../../core/bytes.js';
import type { Storage } from '../../core/ports.js';
import { FORM_PACKS_FOLDER } from '../blobs/packs.js';
import {
  isFormatDamaged,
  isFormatLost,
  markChosenFolders,
  markFollowing,
  markForms,
  REPOSITORY_FORMAT_LINE,
  readConfigIfValid,
  readCopyIdentity,
  removeCopyIdentity,
  writeConfigBytes,
} from '../config/configFiles.js';
import {
  isSpareCurrent,
  readConfigBytes,
  readSpareConfig,
  writeSpareConfig,
} from '../config/spareConfig.js';
import type { Replica } from '../replica.js';

/** True if `healSmallFiles` has something to do. Needs no lock. */
export async function needsSmallFilesHealed(storage: Storage): Promise<boolean> {
  const { bytes, isDamaged } = readConfigBytes(storage);
  const isEdited =
    bytes !== null && !isSpareCurrent(storage, bytes) && readConfigIfValid(storage) !== null;
  return isDamaged || isEdited || isPlaceDamaged(storage);
}

/** Also renews the spare copy of `config` after an edit. Needs the writer lock. */
export async function healSmallFiles({ ports: { storage }, knownDamage }: Replica): Promise<void> {
  const { bytes, isDamaged } = readConfigBytes(storage);
  if (bytes !== null && readConfigIfValid(storage) !== null)
    await (isDamaged ? writeConfigBytes : writeSpareConfig)(storage, bytes);
  if (isDamaged) await knownDamage.noteHealed('the file config');
  if (!(await isPlaceDamaged(storage))) return;
  // The next commit begins a new log, as in a copied folder.
  await removeCopyIdentity(storage);
  await knownDamage.noteHealed('the file place');
}

/**
 * Replaces an invalid `config` with the last valid one, and keeps it as `config-invalid`, since it may
 * have somebody's edit. Returns true if it did. No command can open the repository meanwhile.
 */
export async function restoreInvalidConfig(storage: Storage): Promise<boolean> {
  const [invalid, spare] = [storage.readSync('config'), readSpareConfig(storage)];
  if (invalid === null || spare === null || readConfigIfValid(storage) !== null) return false;
  await storage.replace('config-invalid', invalid);
  await writeConfigBytes(storage, spare);
  return true;
}

/** Writes the first format, which the caller must raise to what the data needs. True if it did. */
export async function restoreDamagedFormat(storage: Storage): Promise<boolean> {
  const isDamaged = isFormatDamaged(storage) || (await isFormatLost(storage));
  const config = isDamaged ? readConfigIfValid(storage) : null;
  if (config === null) return false;
  await storage.replace('format', utf8(REPOSITORY_FORMAT_LINE));
  if ((await storage.list(FORM_PACKS_FOLDER)).length > 0) await markForms(storage);
  await markFollowing(storage, config.settings['receive.tag'] !== undefined);
  await markChosenFolders(storage, config);
  return true;
}

async function isPlaceDamaged(storage: Storage): Promise<boolean> {
  return (await storage.size('place')) !== null && (await readCopyIdentity(storage)) === null;
}
