/** Advises the upgrade to format 4 once commits take much space to name each other. */
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { commitsNewestFirst, frontierNow } from '../../repo/history/api.js';
import type { Repository } from '../workspace/repository.js';
import { mayUpgradeFormat } from '../workspace/upgradeFormat.js';
import { warning, type Finding } from './finding.js';

/** Only recent commits tell what the next ones will cost. */
const COMMITS_SAMPLED = 100;
/** As many take about 500 bytes, which is twice a commit of one line. */
const DEPS_PER_COMMIT_MAX = 15;
const DEP_BYTES = 34;

/** Only an administrator gets the advice, because nobody else can follow it. */
export function checkFormat({ replica }: Pick<Repository, 'replica'>): readonly Finding[] {
  const { history } = replica;
  if (history.hasTeamFormat || history.logCount <= DEPS_PER_COMMIT_MAX) return [];
  if (!mayUpgradeFormat(replica)) return [];
  let [commits, changes, deps] = [0, 0, 0];
  for (const ref of commitsNewestFirst(history, frontierNow(history))) {
    deps += history.commitOnce(ref).header.deps.length;
    if (!ref.record.part) changes += 1;
    if ((commits += 1) === COMMITS_SAMPLED) break;
  }
  if (deps <= changes * DEPS_PER_COMMIT_MAX) return [];
  const bytes = Math.round((deps * DEP_BYTES) / Math.max(changes, 1));
  return [
    warning(
      `so many devices write here that a commit takes about ${bytes} bytes to name the commits before it`,
      say`once all devices and anchors run this version of wn, keep commits small: ${wn('upgrade-format')}`,
    ),
  ];
}
