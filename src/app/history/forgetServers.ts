/** Takes servers off a tag's list, so that no wait awaits them. It ends no right. */
import { EXIT, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { forgottenOp, serverListName } from '../../repo/tags/api.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import { serversOfTag } from '../delivery/rollout.js';
import { labelsAmong, serverName, serverNameWithId } from '../delivery/serverLabels.js';
import { fetchReports } from '../remotes/reportCalls.js';
import { deviceIdAndName } from '../results/authorship.js';
import { fetchBeforeEnding, sendEnding } from '../rights/endingExchange.js';
import { workCopyAfterClaimCheck } from '../strong/commitLevel.js';
import type { Context } from '../workspace/context.js';
import { ResultWithExitCode, type Outcome } from '../workspace/outcome.js';
import type { Repository } from '../workspace/repository.js';
import { capForTags } from './moveTag.js';

export interface ForgetResult {
  readonly name: string;
  readonly forgotten: readonly string[];
  readonly sentTo: readonly string[];
  readonly unsent: readonly string[];
}

/** Fetches first, and sends at once. Throws `denied`, `not_found`, or `invalid` for a name of several. */
export async function forgetServers(
  context: Context,
  repository: Repository,
  name: string,
  labels: readonly string[],
  timeout: number,
): Promise<Outcome<ForgetResult>> {
  const { replica } = repository;
  const fetched = await fetchBeforeEnding(context, repository);
  const cap = capForTags(replica, false);
  await fetchReports(context, repository, timeout, fetched.reached);
  const listed = serversOfTag(replica, await reportStoreOf(replica).all(), name).map(
    ({ device, place, held }) => {
      const serial = held?.report.serial ?? Math.floor(context.clock.wallMs());
      const row = { ...deviceIdAndName(replica, device), place };
      return { ...row, withId: serverNameWithId(row), stored: { device, place, serial } };
    },
  );
  const chosen = [...new Set(labels)].map((label) => {
    const found = listed.filter((each) => label === serverName(each) || label === each.withId);
    if (found.length === 1) return found[0]!;
    const hint = say`give a name as it stands in: ${wn('tag', { show: true }, [name])}`;
    const advice = { safe: 'no server was taken off', hint };
    throw found.length === 0
      ? new WnError('not_found', `no server of ${name} is called ${label}`, advice)
      : new WnError('invalid', `several servers of ${name} are called ${label}`, advice);
  });
  const forgotten = chosen.map(labelsAmong(listed));
  const record = { list: serverListName(name), cap, servers: chosen.map(({ stored }) => stored) };
  const work = await workCopyAfterClaimCheck(context, repository, { token: undefined, timeout });
  await work.change(`take ${forgotten.join(', ')} off the servers of ${name}`, (draft) => {
    draft.add(forgottenOp(replica.root, record));
  });
  await repository.flush();
  const { sentTo, unsent } = await sendEnding(context, repository, fetched);
  const result = { name, forgotten, sentTo, unsent };
  if (sentTo.length > 0 || unsent.length === 0) return result;
  const text = say`no remote has answered, so only this copy knows; to send it: ${wn('sync')}`;
  return new ResultWithExitCode(result, EXIT.partly, text);
}
