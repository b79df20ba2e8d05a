/** Brings the index in line with the omitted folders, after a setting has changed or folders have moved. */
import { nonEmpty } from '../../core/collections.js';
import { LARGE_FILE_BYTES } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import { folderListText } from '../config/folderList.js';
import { key } from '../index/tables.js';
import { isNamedAsWritten, omitsFolders, OmittedFolders, WITHOUT } from '../omittedFolders.js';
import type { Replica } from '../replica.js';
import { allBlobWrites } from './largeFiles.js';
import { mayHaveOtherSpelling } from '../../core/text/nameKey.js';

/**
 * Marks the files that have to go or come back as changed. Needs the writer lock. The configuration
 * records the result last, so that the next call repeats the work after a crash.
 */
export async function applyOmissions(replica: Replica): Promise<void> {
  const { config, tables, view } = replica;
  if (!omitsFolders(config)) return;
  const omitted = new OmittedFolders(replica);
  const folders = omitted.named.map((path) => {
    const entry = view.entry(path);
    const node = entry?.type === 'folder' ? entry.node : null;
    const byKey = node === null && mayHaveOtherSpelling(path) && !isNamedAsWritten(config, path);
    return { path, node, ...(byKey && { byKey }) };
  });
  const applied = nonEmpty({ omittedFolders: folders, chosenFolders: omitted.chosen });
  const { omittedFolders, chosenFolders } = config;
  if (
    !omitted.isEmpty &&
    JSON.stringify(applied) === JSON.stringify({ omittedFolders, chosenFolders })
  )
    return markSwitched(replica, omitted, replica.dirtyNodes());

  const newestMs = await recomputeWantedChunks(replica);
  await markSwitched(replica, omitted, [
    ...folders.flatMap(({ node }) => node ?? []),
    ...tables.suffixes(key.table('omitted')),
    ...(omitted.chosen.length > 0 ? view.children('')!.flatMap(({ united }) => united) : []),
  ]);
  await replica.configure(({ omittedFolders: _omitted, chosenFolders: _chosen, ...rest }) => {
    const { [WITHOUT]: _before, ...settings } = rest.settings;
    // The versions that this copy has skipped stay at the remotes, like those from before a clone.
    const oldVersionsUpToMs = Math.max(rest.oldVersionsUpToMs ?? 0, newestMs);
    const named = folders.length > 0 && { [WITHOUT]: folderListText(omitted.named) };
    return { ...rest, settings: { ...settings, ...named }, oldVersionsUpToMs, ...applied };
  });
  await markSwitched(replica, omitted, replica.dirtyNodes());
}

/** For a setting that the user has just given. Its paths count by key, whichever version stored them. */
export async function nameOmissionsByKey(replica: Replica): Promise<void> {
  const isOld = ({ path }: { readonly path: string }): boolean =>
    isNamedAsWritten(replica.config, path);
  if (replica.config.omittedFolders?.some(isOld) !== true) return;
  await replica.transact(() =>
    replica.configure((config) => ({
      ...config,
      omittedFolders: (config.omittedFolders ?? []).map((each) =>
        isOld(each) ? { ...each, byKey: true } : each,
      ),
    })),
  );
}

async function markSwitched(
  replica: Replica,
  omitted: OmittedFolders,
  candidates: readonly NodeId[],
): Promise<void> {
  const { tables, view } = replica;
  for (const node of [...omitted.switchedNodes(tables, candidates)]) {
    tables.setFlag(key.dirty(node));
    if (view.typeOf(node) === 'folder') tables.setFlag(key.omitted(node), omitted.hasNode(node));
  }
  await replica.flush(null);
}

/** Ends downloads that began before the setting, as on a full disk. Returns the newest blob's time. */
export async function recomputeWantedChunks(replica: Replica): Promise<number> {
  const { tables, wanted } = replica;
  const isWholeAgain = omitsFolders(replica.config) && new OmittedFolders(replica).isEmpty;
  tables.removeAll(key.table('blob'));
  let newestMs = 0;
  for await (const write of allBlobWrites(replica)) {
    wanted.note([write], write.timeMs);
    if (isWholeAgain && write.ref.size <= LARGE_FILE_BYTES) wanted.want(write.ref);
    newestMs = Math.max(newestMs, write.timeMs);
  }
  return newestMs;
}
