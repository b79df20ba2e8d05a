/** Says what a copy has lost to damage, and what it has healed. */
import { decodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { wn, elsewhere } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { HealedCounts, OtherDamage } from '../../repo/damage/record.js';
import type { Replica } from '../../repo/replica.js';
import { remoteStatePath } from '../../sync/remoteFiles.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { countWithNoun } from './counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { deviceLabel } from './authorship.js';

const NAMES_SHOWN = 10;

export const ACCEPT_LOSS = wn('fsck', { repair: true, 'accept-loss': true });
const REPAIR = say`run ${wn('sync')} with a copy that has the data; if no copy or backup has it: ${ACCEPT_LOSS}`;

export interface DataLoss extends OtherDamage {
  readonly kind: 'commits' | 'content';
}

/** What a sync still has to bring back. */
export function dataLosses(replica: Replica): readonly DataLoss[] {
  const { segments, cutLogs, chunks } = replica.knownDamage.state;
  const losses: Omit<DataLoss, 'repair'>[] = [];
  const ranges = segments.flatMap(({ missing }) => missing);
  if (segments.length > 0) {
    const count = ranges.reduce((sum, [from, to]) => sum + to + 1 - from, 0);
    const changed = segments.flatMap(({ nodes }) => nodes);
    const paths = pathList(replica, changed);
    const message = `damage has destroyed ${countWithNoun(count, 'commit')} in this copy${paths && `, with changes to ${paths}`}`;
    losses.push({ kind: 'commits', message });
  }
  if (cutLogs.length > 0) {
    const names = cutLogs.map(({ dev }) => deviceLabel(replica, dev));
    const message = `damage has destroyed commits of ${firstFew([...new Set(names)], NAMES_SHOWN)} in this copy, so wn neither commits nor changes files here`;
    losses.push({ kind: 'commits', message });
  }
  const nodes = Object.values(chunks);
  if (nodes.length > 0) {
    const known = nodes.filter((node) => node !== null);
    const paths = pathList(replica, known);
    const message = `damage has destroyed stored content of ${paths || 'files'} in this copy`;
    losses.push({ kind: 'content', message });
  }
  return losses.map((loss) => ({ ...loss, repair: REPAIR }));
}

/** Includes what other parts of wn have recorded. */
export function damageOfCopy(replica: Replica): readonly OtherDamage[] {
  return [...dataLosses(replica), ...Object.values(replica.knownDamage.state.others)];
}

/** What this copy has found in its storages, and couldn't heal in the last exchange. */
export function damageOfStorages({
  config,
  ports,
}: Replica): readonly (OtherDamage & { readonly subject: string })[] {
  return config.remotes.flatMap(({ name }) => {
    const bytes = ports.storage.readSync(remoteStatePath(name, 'damaged'));
    const { lost } = (decodeCheckedJson(bytes) ?? {}) as { readonly lost?: unknown };
    return typeof lost === 'number' ? { subject: name, ...storageDamage(name, lost) } : [];
  });
}

export function storageDamage(remote: string, files: number): OtherDamage {
  return {
    message: `${remote}: ${countWithNoun(files, 'file')} there ${files === 1 ? 'is' : 'are'} damaged or missing`,
    repair: say`run ${elsewhere(wn('sync', [remote]))} on the devices that have the data; if none has it: ${ACCEPT_LOSS}`,
  };
}

export function damageText({ message, repair }: OtherDamage): UserText {
  return say`${message}; ${repair}`;
}

export function healedText({ commits, chunks, others, storages = {} }: HealedCounts): string {
  const parts = [
    ...(commits > 0 ? [countWithNoun(commits, 'commit')] : []),
    ...(chunks > 0 ? [`${countWithNoun(chunks, 'chunk')} of files`] : []),
    ...others,
  ];
  const here = `healed damage in this copy: ${parts.join(', ')}; if that happens again, check the disk`;
  const there = Object.entries(storages).map(
    ([remote, files]) =>
      `healed ${remote}: stored the data of ${countWithNoun(files, 'damaged or missing file')} there again`,
  );
  return [...(parts.length > 0 ? [here] : []), ...there].join('; ');
}

function pathList({ view }: Replica, nodes: readonly NodeId[]): string {
  const paths = [...new Set(nodes)].flatMap(
    (node) => orNull(() => lastKnownPath(view, node)) ?? [],
  );
  return firstFew([...new Set(paths)].sort(), NAMES_SHOWN);
}
