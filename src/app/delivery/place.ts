/** What tells apart the servers that share a device key (docs/design/reports.md). */
import { realpathSync } from 'node:fs';
import { toHex, utf8 } from '../../core/bytes.js';
import { getOrInsert } from '../../core/collections.js';
import { tryOr } from '../../core/errors.js';
import { hash } from '../../core/model/crypto.js';
import { SYSTEM } from '../../node/system/current.js';
import { PLACE_BYTES } from '../../sync/reports/format.js';
import type { Repository } from '../workspace/repository.js';

const places = new WeakMap<Repository, string>();

/** The host name doesn't count, because each new container has another. */
export function placeOf(repository: Repository): string {
  return getOrInsert(places, repository, () => placeOn(SYSTEM.machine.id(), repository));
}

/** Without a machine id, this is also the place that 0.6.0 gave the copy. */
export function placeOn(machineId: string | null, { location: { root } }: Repository): string {
  const path = tryOr(root, () => realpathSync.native(root));
  const text = machineId === null ? path : `${path}\0${machineId}`;
  return toHex(hash('wn/report-place/1', utf8(text)).subarray(0, PLACE_BYTES));
}
