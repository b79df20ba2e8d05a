/** Tells conflicts in code and settings, on which programs may act, from those in notes and pictures. */
import { bufferOf } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { isNote, listFormatOf } from '../../crdt/merge/cautious/fileKinds.js';
import { conflictUnitOf, isKnownAsCode } from '../../crdt/merge/cautious/programFiles.js';
import type { Replica } from '../../repo/replica.js';
import { committedSchema } from '../fields/committedSchema.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { renderNode } from '../text/renderFile.js';
import { listConflicts, type Conflict } from './conflicts.js';

/** Plain lists that record what has happened. Others, such as `authorized_keys`, are settings. */
const RECORDS = /\.(?:log|jsonl|ndjson)$|_history$/i;
/** Pictures and documents that may begin like a text. */
const DOCUMENT = /\.(?:pdf|e?ps|rtf)$/i;
const HEAD_BYTES = 8_192;

export function conflictsInProgramFiles(replica: Replica): readonly Conflict[] {
  const verdicts = new Map<NodeId, boolean>();
  return listConflicts(replica).filter(({ node }) => {
    if (!verdicts.has(node)) verdicts.set(node, isProgramFile(replica, node));
    return verdicts.get(node);
  });
}

/** True for code and settings, also deleted ones, and for a folder that has some. */
export function isProgramFile(replica: Replica, node: NodeId): boolean {
  const { view } = replica;
  const [path, content] = [lastKnownPath(view, node), view.content(node)];
  if (content.kind === 'folder')
    return (view.children(path) ?? []).some((child) => isProgramFile(replica, child.node));
  if (content.kind === 'link') return true;
  const text = content.kind === 'text' ? content.text : headAsText(replica, node, path);
  if (text === null) {
    const isExecutable = view.attribute(node, ATTRIBUTE.executable) === true;
    return isExecutable || (!isNote(path) && isKnownAsCode(path, asAllVersions('binary')));
  }
  const schema = committedSchema(replica);
  if (schema.mergesByLines(path)) return true;
  const texts = asAllVersions(text);
  const list = listFormatOf(path, texts);
  if (list !== undefined) return list !== 'table' && !RECORDS.test(path);
  return conflictUnitOf(path, texts, () => schema.isLog(path)) === 'file';
}

/** The start of a file that doesn't merge, such as a lock file. Null if it is binary, or isn't here. */
function headAsText(replica: Replica, node: NodeId, path: string): string | null {
  const shown = DOCUMENT.test(path) ? null : renderNode(replica, node, path);
  const [piece] = shown?.type === 'file' ? shown.pieces() : [];
  const head = piece?.subarray(0, HEAD_BYTES);
  return head === undefined || head.includes(0) ? null : bufferOf(head).toString('latin1');
}

function asAllVersions(text: string) {
  return { base: text, earlier: text, later: text };
}
