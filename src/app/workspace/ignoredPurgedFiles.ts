/** Remembers the purged files that stay on disk because `.wnignore` names them, until they are gone. */
import { utf8 } from '../../core/bytes.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { orNull } from '../../core/errors.js';
import { ignoredFilesRuleOf } from '../../core/model/purge.js';
import type { WorkDir } from '../../core/ports.js';
import type { AcceptedOrder } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { IgnoredPurgedFile } from '../../tree/commit/purgedFiles.js';
import { readFileBytes } from '../../tree/text/fileBytes.js';
import { renderNode } from '../../tree/text/renderFile.js';
import { statOf } from '../../tree/write/onDisk.js';

const LIST = 'purges/ignored.json';
/** Has the id of the newest purge whose ignored files were listed. */
const CHECKED_PURGE = 'purges/checked';

export interface CopyWithFolder {
  readonly replica: Replica;
  readonly work: { readonly dir: WorkDir };
}

/** `changed`: its order erases ignored files, but not this one. `kept`: its order keeps ignored files. */
type Cause = 'changed' | 'kept';

/** The newest order that names something. Later ones only list what arrived late. */
export function newestPurge({ purges }: Replica): AcceptedOrder | undefined {
  return purges.all.findLast(({ targets }) => targets.nodes.length + targets.messages.length > 0);
}

/** Call this under the lock, before the other purged files leave the folder. */
export async function noteIgnoredFiles(
  replica: Replica,
  added: readonly IgnoredPurgedFile[],
): Promise<void> {
  const { purges, ports } = replica;
  const newest = newestPurge(replica);
  const rules = rulesByOrder(replica);
  const all = new Map([...readList(replica), ...added].map((file) => [file.path, file]));
  // Videos that were kept on purpose mustn't cast doubt on each later purge of a secret.
  const counted = [...all.values()].filter(
    ({ order }) => rules.get(order) !== 'keep' || order === newest?.id,
  );
  await writeJsonList(ports.storage, LIST, counted);
  // Otherwise that purge's files were taken out without a list, and nobody knows which are left.
  if (newest !== undefined && purges.all.indexOf(newest) >= purges.doneCount('files'))
    await ports.storage.replace(CHECKED_PURGE, utf8(newest.id));
}

/** False if the newest purge was carried out in this folder without a list of ignored files. */
export function knowsIgnoredFiles(replica: Replica): boolean {
  const { purges, ports } = replica;
  if (ports.isBare === true || purges.scope.nodes.size === 0 || purges.isDue('files')) return true;
  const checked = Buffer.from(ports.storage.readSync(CHECKED_PURGE) ?? []).toString();
  return checked === newestPurge(replica)?.id;
}

export function ignoredFilesLeft(copy: CopyWithFolder, cause: Cause): readonly string[] {
  const causeOf = causeFinder(copy.replica);
  return readList(copy.replica)
    .filter((file) => causeOf(file) === cause && isStillThere(copy, file))
    .map(({ path }) => path);
}

/** Returns true if a file is left. Needs the lock. */
export async function forgetRemovedFiles(copy: CopyWithFolder): Promise<boolean> {
  const { replica } = copy;
  const causeOf = causeFinder(replica);
  let hasKept = false;
  // Each update runs this, and thousands of kept files may stay for good. So it stops at the first.
  const left = readList(replica).filter((file) =>
    causeOf(file) === 'kept' ? (hasKept ||= isStillThere(copy, file)) : isStillThere(copy, file),
  );
  await writeJsonList(replica.ports.storage, LIST, left);
  return left.length > 0;
}

function readList({ ports }: Replica): readonly IgnoredPurgedFile[] {
  return readJsonList(ports.storage, LIST);
}

function rulesByOrder({ purges }: Replica): ReadonlyMap<string, string | null> {
  return new Map(purges.all.map(({ id, targets }) => [id, ignoredFilesRuleOf(targets)]));
}

function causeFinder(replica: Replica): (file: IgnoredPurgedFile) => Cause {
  const rules = rulesByOrder(replica);
  return ({ order }) => (rules.get(order) === 'erase' ? 'changed' : 'kept');
}

/** An edit may leave the secret in the file. But after `--keep`, the new file may take its place. */
function isStillThere(
  { replica, work: { dir } }: CopyWithFolder,
  file: IgnoredPurgedFile,
): boolean {
  const { path } = file;
  const isThere = (): boolean => {
    const [stat, node] = [statOf(dir, path), replica.view.entry(path)?.node];
    const shown = stat && node !== undefined ? renderNode(replica, node, path) : null;
    if (stat === null || shown?.type !== 'file' || shown.size !== stat.size) return stat !== null;
    return readFileBytes(dir, path, stat.size)?.hash !== shown.hash;
  };
  return orNull(isThere) ?? true;
}
