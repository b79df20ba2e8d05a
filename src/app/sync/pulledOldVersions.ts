/** Checks that `wn pull --old-versions` has got them all, because the user may wipe the remote next. */
import { shell, wn } from '../../core/hints/commandLine.js';
import { joinTexts, say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { chunkPlanOf, missingOldVersions } from '../../repo/upkeep/api.js';
import { FETCH_OLD_VERSIONS, oldVersionsText } from '../results/oldVersions.js';
import type { SyncResult } from './types.js';
import { partlyIf, resultOf, ResultWithExitCode, type Outcome } from '../workspace/outcome.js';

/** Gives the pull the exit code 3 if old versions are still missing, unless it has failed anyway. */
export async function partlyIfOldVersionsMissing(
  replica: Replica,
  pulled: Outcome<SyncResult>,
): Promise<Outcome<SyncResult>> {
  const missing = await missingOldVersions(replica);
  if (missing.length === 0) return pulled;
  const result = resultOf(pulled);
  const lack = say`this copy still lacks ${oldVersionsText(missing.length, missing)}${causeAndCure(replica, result)}`;
  if (!(pulled instanceof ResultWithExitCode)) return partlyIf(result, lack);
  const message = joinTexts([pulled.message ?? [], lack].flat(), '; ');
  return new ResultWithExitCode(result, pulled.exit, message);
}

function causeAndCure(replica: Replica, { remotes }: SyncResult): UserText {
  if (chunkPlanOf(replica) !== null)
    return ', because this disk is too full; keep the data of your remotes, free some space here, and repeat the command';
  if (remotes.some(({ ok }) => !ok))
    return '; keep the data of your remotes, and repeat the command when all of them answer';
  const others = replica.config.remotes.filter(
    (remote) => !remotes.some(({ name }) => name === remote.name),
  );
  return others.length > 0 && remotes.length > 0
    ? say`; to ask the other remotes, too: ${FETCH_OLD_VERSIONS}`
    : say`, which no remote has; find a copy or storage with the whole history, then run: ${shell`${wn('remote add', ['NAME', 'ADDRESS'])} && ${wn('pull', { 'old-versions': true })}`}`;
}
