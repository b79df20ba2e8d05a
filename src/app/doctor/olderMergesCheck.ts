/**
 * Finds files that another device shows with a different text. Each program merges concurrent edits
 * by the newest rules that it knows, until somebody edits the file again.
 */
import { memoize } from '../../core/collections.js';
import { wn } from '../../core/hints/commandLine.js';
import { MERGE_RULES, NEWEST_MERGE_RULES } from '../../core/model/op.js';
import { showDevice } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { VERSION } from '../../core/version.js';
import { commitsNewestFirst, frontierNow } from '../../repo/history/api.js';
import { nodeOpsInCommits } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { involvesStrongText } from '../../tree/text/renderFile.js';
import type { RemoteProbe } from '../remotes/probe.js';
import { deviceNameOrShortKey } from '../results/authorship.js';
import { firstFew } from '../../core/text/firstFew.js';
import { listDevicesByTicket } from '../rights/devices.js';
import type { Repository } from '../workspace/repository.js';
import { warning, type Finding } from './finding.js';

const COMMITS_SEARCHED_MAX = 50;

export function checkOlderMerges(
  { replica }: Repository,
  probes: readonly RemoteProbe[],
): readonly Finding[] {
  const pathsBy = memoize(Infinity, (rules: number) => pathsMergedDifferently(replica, rules));
  const { items } = listDevicesByTicket(replica, { limit: 0, after: undefined });
  const logsOf = Map.groupBy([...frontierNow(replica.history)], ([log]) =>
    showDevice(replica.history.log(log)!.dev),
  );
  return items.flatMap(({ device, name, self, right, runner, version }) => {
    if (self || runner || right?.valid !== true) return [];
    const probe = probes.find((each) => each.device && showDevice(each.device) === device);
    const program = probe?.program ?? version;
    const isNewer = (program ?? '').localeCompare(VERSION, 'en', { numeric: true }) > 0;
    const rules = isNewer ? null : rulesOfLastEdit(replica, new Map(logsOf.get(device)));
    const paths = rules === null || rules >= NEWEST_MERGE_RULES ? [] : pathsBy(rules);
    if (paths.length === 0) return [];
    const who = deviceNameOrShortKey(device, name);
    const why =
      program === undefined || program === VERSION
        ? 'unless it was updated since its last edit, its older wn merges by other rules'
        : `wn ${program} merges by older rules`;
    const repair = say`update wn at ${who} (see ${wn('help', ['update'])}), and sync there; an edit of such a file here also gives all devices one text`;
    return warning(`${who} shows a different text in ${firstFew(paths)}: ${why}`, repair);
  });
}

/** An older release reaches this copy only through a storage or a folder, so only its edits can tell. */
function rulesOfLastEdit(replica: Replica, logs: ReturnType<typeof frontierNow>): number | null {
  let searched = 0;
  for (const ref of commitsNewestFirst(replica.history, logs)) {
    if ((searched += 1) > COMMITS_SEARCHED_MAX) break;
    for (const { op } of nodeOpsInCommits(replica, [ref])) {
      // These ops have no room for their author's rules.
      if (op.op !== 'text' || op.tombstones || (op.instead?.length ?? 0) > 0) continue;
      return op.rules ?? (op.instead === undefined ? MERGE_RULES.characters : MERGE_RULES.units);
    }
  }
  return null;
}

function pathsMergedDifferently(replica: Replica, rules: number): readonly string[] {
  const { view, fold, index } = replica;
  const paths = index.nodes().flatMap((node) => {
    const { document } = view.record(node);
    if (document === null || document.heads.length < 2) return [];
    const path = view.pathOf(node);
    if (path === null || view.content(node).kind !== 'text') return [];
    if (involvesStrongText(replica, node, document.heads)) return [];
    const older = fold.documents.textByRules(node, document, document.heads, rules);
    return older === view.text(node) ? [] : [path];
  });
  return paths.sort();
}
