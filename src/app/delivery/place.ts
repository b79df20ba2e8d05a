/** What tells apart the servers that share a device key (docs/design/reports.md). */
import { realpathSync } from 'node:fs';
import { toHex, utf8 } from '../../core/bytes.js';
import { decodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { orNull, rethrowIfBug, tryOr } from '../../core/errors.js';
import { hash } from '../../core/model/crypto.js';
import { hardwareMark } from '../../node/net/hardwareMark.js';
import { SYSTEM } from '../../node/system/current.js';
import { writeJsonCache } from '../../sync/remoteFiles.js';
import { PLACE_BYTES } from '../../sync/reports/format.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import type { Repository } from '../workspace/repository.js';

const RECORD = 'server-place';

interface PlaceRecord {
  readonly place: string;
  /** The `hardwareMark` at the first report from that place. A clone with the same machine id keeps it. */
  readonly hardware: string | null;
}

const places = new WeakMap<Repository, string>();
const records = new WeakMap<Repository, PlaceRecord | null>();

/** The host name doesn't count, because each new container has another. */
export function placeOf(repository: Repository): string {
  return places.getOrInsertComputed(repository, () => placeOn(SYSTEM.machine.id(), repository));
}

/** Stored announcements may have this place, which lacks the machine id. */
export function placeOn(machineId: string | null, { location: { root } }: Repository): string {
  const path = tryOr(root, () => realpathSync.native(root));
  const text = machineId === null ? path : `${path}\0${machineId}`;
  return toHex(hash('wn/report-place/1', utf8(text)).subarray(0, PLACE_BYTES));
}

/**
 * The place of this very copy before its machine got another id. Null for a clone, whose original
 * may still serve, and in doubt.
 */
export function formerPlaceOf(repository: Repository): string | null {
  const record = recordOf(repository);
  if (record?.hardware == null || record.place === placeOf(repository)) return null;
  return record.hardware === hardwareMark(repository.location.data) ? record.place : null;
}

/** Call it once the copy has a report for its place, and has ended the former place's row. */
export async function notePlace(repository: Repository): Promise<void> {
  const { replica, location } = repository;
  const place = placeOf(repository);
  if (recordOf(repository)?.place === place) return;
  const record: PlaceRecord = { place, hardware: hardwareMark(location.data) };
  records.set(repository, record);
  await reportStoreOf(replica).saved();
  await writeJsonCache(replica.ports.storage, RECORD, record).catch(rethrowIfBug);
}

function recordOf(repository: Repository): PlaceRecord | null {
  const { storage } = repository.replica.ports;
  if (!records.has(repository)) {
    const bytes = orNull(() => storage.readSync(RECORD));
    records.set(repository, decodeCheckedJson(bytes) as PlaceRecord | null);
  }
  return records.get(repository) ?? null;
}
