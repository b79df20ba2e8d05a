/**
 * Remembers the files whose content only this device has, because its remotes leave their folders out. Such
 * a remote takes the commit and never asks for the content, so an exchange alone would pass for whole.
 */
import { decodeCheckedJson } from '../../core/encoding/checkedJson.js';
import type { Advice } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import type { Replica } from '../../repo/replica.js';
import type { SyncReport } from '../../sync/driver.js';
import { writeJsonCache } from '../../sync/remoteFiles.js';

const PATH = 'lone-contents.json';

/** A content, and the commit of this device that has written it. */
export interface OwnContent {
  readonly node: NodeId;
  readonly hash: string;
  readonly log: LogId;
  readonly seq: number;
}

export interface LoneRecord {
  /** The remotes that leave folders out. */
  readonly partial: readonly string[];
  /** How far this device's logs were searched. */
  readonly searched: readonly (readonly [LogId, number])[];
  readonly contents: readonly OwnContent[];
}

/** Call this after a session that another device has begun. One that leaves nothing out has all now. */
export async function noteCallerHasContents(replica: Replica, report: SyncReport): Promise<void> {
  const hasAll = report.ok && !report.peerOmitsFolders && report.peerRoom === undefined;
  const record = hasAll && report.blobsSent > 0 ? readLoneRecord(replica) : null;
  if (record !== null && record.contents.length > 0)
    await saveLoneRecord(replica, { ...record, contents: [] });
}

/** Null unless the last check has found such files, and they still have that content. */
export function loneContentsAdvice(replica: Replica): Advice | null {
  const { partial = [], contents = [] } = readLoneRecord(replica) ?? {};
  const paths = contents.flatMap(
    (one) => (currentRef(replica, one) && replica.view.pathOf(one.node)) ?? [],
  );
  if (paths.length === 0) return null;
  const why = `${firstFew(partial)} ${partial.length === 1 ? 'leaves' : 'leave'} folders out`;
  return {
    message: `only this device has the content of ${firstFew(paths)}, because ${why}`,
    repair: say`add a remote that keeps all files: ${wn('remote add', ['NAME', 'ADDRESS'])}; to see what a remote leaves out, run in its copy: ${elsewhere(wn('status'))}`,
  };
}

/** Null once the file is gone, or has another content. */
export function currentRef({ view }: Replica, { node, hash }: OwnContent): BlobRef | null {
  const ref = view.pathOf(node) === null ? null : view.blobOf(node);
  return ref?.hash === hash && view.holdsBlob(ref) ? ref : null;
}

export function readLoneRecord({ ports }: Replica): LoneRecord | null {
  return decodeCheckedJson(ports.storage.readSync(PATH)) as LoneRecord | null;
}

export function saveLoneRecord({ ports: { storage } }: Replica, record: LoneRecord): Promise<void> {
  return record.partial.length === 0 ? storage.remove(PATH) : writeJsonCache(storage, PATH, record);
}
