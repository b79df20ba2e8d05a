/**
 * Keeps each version of a database that two devices have changed. An edit usually closes a file's
 * conflict. But a program that writes on hasn't chosen a version, and the other one has committed rows.
 */
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { stampLog } from '../../core/model/hlc.js';
import { register } from '../../crdt/register.js';
import { fieldState } from '../../crdt/registry.js';
import type { Value } from '../../crdt/value.js';
import { makeFieldOp } from '../fields/fieldOps.js';
import { baseName, whyUnsafeName } from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { fileHashOfBodyValue } from '../write/upToDate.js';
import { addFileBeside } from './fileBeside.js';
import { type RecordState } from './record.js';

/** The same on all devices, so that two of them that keep one version make one file. */
export function conflictCopyPath(path: string, hash: string): string {
  return path.replace(
    /(?<=[^/])(?:\.[^./]*)?$/,
    (ending) => ` (conflict ${hash.slice(0, 8)})${ending}`,
  );
}

/**
 * Replaces only the version that was on disk. In a register, that also replaces the earlier writes of
 * the same log, so each of those becomes a file of its own first.
 */
export function writeDatabaseVersion(recording: RecordState, from: TreeEntry, value: Value): void {
  const { replica, draft } = recording;
  const { entries } = fieldState(replica.view.record(from.node).fields, BODY_FIELD_PATH, register);
  const seen = entries.filter((entry) => fileHashOfBodyValue(entry.value) === from.hash);
  const covered = entries.filter(
    (entry) =>
      !seen.includes(entry) &&
      seen.some(({ at }) => entry.at < at && stampLog(entry.at) === stampLog(at)),
  );
  const areKept = covered.every((entry) => addCopy(recording, from.node, entry.value));
  const replaces = areKept ? seen.map(({ at }) => at) : [];
  draft.add(makeFieldOp(replica, from.node, BODY_FIELD_PATH, register, { replaces, value }));
}

/** False if this device can't make the file. */
function addCopy({ replica, draft }: RecordState, node: NodeId, value: Value | undefined): boolean {
  const { view, author } = replica;
  const [hash, path, { placed }] = [
    fileHashOfBodyValue(value),
    view.pathOf(node),
    view.record(node),
  ];
  if (hash === null) return true;
  if (path === null || placed === null) return false;
  const copyPath = conflictCopyPath(path, hash);
  if (view.entry(copyPath) !== null) return true;
  const name = baseName(copyPath);
  if (whyUnsafeName(name) !== null || !author.may(['create', 'write'], [placed.parent]))
    return false;
  addFileBeside(replica, draft, node, name, value);
  return true;
}
