/** Checks before a release that its servers can show it, and can confirm it. */
import { WnError } from '../../core/errors.js';
import { corrected, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { hasParts, movesOfTag } from '../../repo/tags/api.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import { isTooOldForParts, rolloutOf, serversOfTag } from '../delivery/rollout.js';
import { labelsAmong } from '../delivery/serverLabels.js';
import { namesInProse } from '../results/inWords.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { PATHS_NAMED_MAX, syncAndWait, type Deployment, type DeployOptions } from './deployment.js';
import { showDevice } from '../../core/model/ids.js';
import { ConsensusClient } from '../group/client.js';

const NOTHING_CHANGED = 'nothing was changed';
const SHIP_ALL = 'to release the whole workspace instead, add from its top: --with .';

/** Throws `condition_not_met`. A release that no server can confirm would only run out of time. */
export async function requireServers(
  context: Context,
  repository: Repository,
  options: DeployOptions,
): Promise<void> {
  const { replica } = repository;
  const { obstacle } = await syncAndWait(context, repository, options.tags[0]!, {
    ...options,
    waitMs: 0,
  });
  // If the anchors are away, a release without a wait wouldn't work either.
  if (obstacle !== undefined)
    await new ConsensusClient(context, repository).refresh(options.timeoutMs);
  const reports = await reportStoreOf(replica).all();
  const lonely = options.tags.find((tag) => serversOfTag(replica, reports, tag).length === 0);
  if (obstacle === undefined && lonely === undefined) return;
  const message =
    obstacle === undefined
      ? `no server has reported that it follows ${lonely}`
      : say`there is no way to know whether the servers have a release: ${obstacle}`;
  throw new WnError('condition_not_met', message, {
    safe: NOTHING_CHANGED,
    hint: 'to release without waiting for servers, add --wait 0',
  });
}

/**
 * For a release with parts, which leaves a server with 0.9.0 on its old files. Throws `condition_not_met`
 * if such a server is known, and `partly` if wn can't know and nobody vouches for the servers.
 */
export async function requireNewServers(
  deployment: Deployment,
  isVouchedFor: boolean,
): Promise<void> {
  const { replica, options, group } = deployment;
  const { tags, waitMs, maxLagMs } = options;
  // Without a wait, this copy's reports may be from before the update.
  if (waitMs === 0 && isVouchedFor) return;
  const reports = await reportStoreOf(replica).all();
  const old = tags.flatMap((name) => {
    const places = serversOfTag(replica, reports, name).flatMap(({ device, place, held }) =>
      isTooOldForParts(held) ? showDevice(device) + place : [],
    );
    if (places.length === 0) return [];
    // No server has answered this move, so each counts as silent as it would in the wait.
    const { servers } = rolloutOf(replica, reports, { name, commit: '', waitedMs: 0, maxLagMs });
    return servers
      .filter(({ device, place, status }) => status !== 'silent' && places.includes(device + place))
      .map(labelsAmong(servers));
  });
  const update = wn('help', ['update']);
  if (old.length > 0) {
    const names = namesInProse(old, PATHS_NAMED_MAX);
    throw new WnError(
      'condition_not_met',
      `wn is too old at ${names} for a release of only some paths`,
      {
        safe: NOTHING_CHANGED,
        hint: say`update wn there (see ${update}), and let it sync; ${SHIP_ALL}`,
      },
    );
  }
  const hasHadParts = (tag: string): boolean => {
    for (const { state } of movesOfTag(replica, tag)) if (state && hasParts(state)) return true;
    return false;
  };
  if (waitMs > 0 || tags.every(hasHadParts)) return;
  const doubt =
    'this is the first release of only some paths, and a server with wn 0.9.0 or earlier would keep its old files';
  const { context } = group;
  if (!context.interactive) {
    throw new WnError('partly', doubt, {
      safe: NOTHING_CHANGED,
      hint: say`if all servers have a later wn: ${corrected('deploy', { flags: { yes: true } })}; ${SHIP_ALL}`,
    });
  }
  await deployment.warn(`warning: ${doubt}`);
  const question = { text: 'Do all servers have a later wn', flag: '--yes' };
  if (!(await context.prompter.confirm(context, question)))
    throw new WnError('interrupted', NOTHING_CHANGED);
}
