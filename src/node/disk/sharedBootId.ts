/**
 * A sandbox can hide the boot's id, so a process in there has only an estimate. Processes inside and
 * outside must still use one id. Otherwise each would throw away the other's index, and start all
 * leases again. So the id that was first stored with the index in this boot counts for all.
 */
import { statSync } from 'node:fs';
import { dirname } from 'node:path';
import { SYSTEM } from '../system/current.js';
import { bootTimeMs } from '../system/oncePerBoot.js';
import { ignoringSystemErrors } from './faults.js';
import { readText } from './readFile.js';

const ESTIMATE = /^booted-at-(\d+)/;
/** How far the clock may be corrected within one boot. More than that costs a rebuild of the index. */
const CLOCK_CORRECTION_MS = 600_000;

export function estimateBootId(): string {
  return `booted-at-${Math.round(bootTimeMs())}`;
}

/**
 * Returns a function that gives the id in `file` if that is from this boot, and else `own`. It reads
 * the file again until then, because another process may be just about to write it. The
 * file has `prefix` before the id.
 */
export function sharedBootId(own: string, file: string, prefix = ''): () => string {
  let agreed: string | undefined;
  const read = (): string | undefined => {
    const text = readText(file) ?? '';
    const stored = text.startsWith(prefix) ? text.slice(prefix.length) : '';
    return stored !== '' && isSameBoot(own, stored, file) ? stored : undefined;
  };
  return () => (agreed ??= ignoringSystemErrors(read)) ?? own;
}

function isSameBoot(own: string, stored: string, file: string): boolean {
  if (stored === own) return true;
  const storedBootMs = ESTIMATE.exec(stored)?.[1];
  if (storedBootMs === undefined && !ESTIMATE.test(own)) return false;
  // Pulling a disk out cuts its power, so the id must also be from this time that it is plugged in.
  const plugged = SYSTEM.machine.plugId(dirname(file));
  if (plugged !== null && !stored.endsWith(` ${plugged}`)) return false;
  const bootMs = bootTimeMs();
  // On a USB drive, the file may be from another machine.
  if (Math.abs(Number(storedBootMs ?? bootMs) - bootMs) > CLOCK_CORRECTION_MS) return false;
  const { mtimeMs } = statSync(file);
  return mtimeMs > bootMs && mtimeMs < Date.now() + CLOCK_CORRECTION_MS;
}
