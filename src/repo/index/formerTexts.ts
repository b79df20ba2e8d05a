/**
 * The texts that documents showed before an incomplete commit got its content. The tree state names
 * a file's version by its last ops, and the same ops now give another text. Without the former text,
 * the file would pass as up to date, and its next commit would delete the content that just arrived.
 *
 *   former-texts/<worknode>-<hash of the text>
 */
import { utf8 } from '../../core/bytes.js';
import { hashHex } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Storage } from '../../core/ports.js';
import { key, type Tables } from './tables.js';

const FOLDER = 'former-texts';

/** The next rebuild of the index lists the text. */
export function saveFormerText(storage: Storage, node: NodeId, text: string): Promise<void> {
  const bytes = utf8(text);
  return storage.replace(`${FOLDER}/${node}-${hashHex('wn/file/1', bytes)}`, bytes);
}

/** Removes the texts of purged worknodes instead. */
export async function indexFormerTexts(
  storage: Storage,
  tables: Tables,
  purged: ReadonlySet<NodeId>,
): Promise<void> {
  for (const file of await storage.list(FOLDER)) {
    const [, node, hash] = /\/([0-9a-f]{32})-([0-9a-f]{64})$/.exec(file) ?? [];
    if (purged.has(node ?? '')) await storage.remove(file);
    const text = await storage.read(file);
    if (node && hash && text !== null) tables.put(key.formerTexts(node) + hash, text);
  }
}

export function hasFormerTexts(tables: Tables): boolean {
  return tables.hasPrefix(key.table('formerText'));
}

export function formerTexts(tables: Tables, node: NodeId): readonly string[] {
  return [...tables.prefix(key.formerTexts(node))].map(([, text]) => Buffer.from(text).toString());
}
