/** The servers whose newest reports are failures, for findings and `--fail-on-undelivered`. */
import { showId, type DeviceId } from '../../core/model/ids.js';
import { named, say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { movesOfTag } from '../../repo/tags/api.js';
import { isFailure, type DeliveryOutcome } from '../../sync/reports/format.js';
import { hasAnyRight, reportStoreOf } from '../../sync/reports/store.js';
import { deviceLabel } from '../results/authorship.js';
import { releaseText } from '../../core/text/tagName.js';
import { commitOfMove, OUTCOME_TEXTS, serversOfTag } from './rollout.js';

/** The reports on one release come in a burst. */
const GATHER_MS = 500;

export interface FailedServer {
  readonly device: DeviceId;
  readonly name: string;
  /** Null for a server that delivers its newest files. */
  readonly tag: string | null;
  /** The id of the state at which it has failed. */
  readonly release: string | null;
  readonly outcome: DeliveryOutcome;
  /** False if the tag has moved since. */
  readonly isCurrent: boolean;
}

/** `ownPlace` leaves out this copy, whose own findings say more. */
export async function failedServers(
  replica: Replica,
  ownPlace?: () => string,
): Promise<readonly FailedServer[]> {
  const failed = (await reportStoreOf(replica).all()).filter(
    ({ report: { device, place, outcome } }) =>
      isFailure(outcome) && !(device === replica.device && place === ownPlace?.()),
  );
  const tags = [...new Set(failed.map(({ report }) => report.tag))];
  return tags
    .flatMap((tag) => {
      const ofTag = failed.filter(({ report }) => report.tag === tag);
      const [newest] = tag === null ? [] : movesOfTag(replica, tag);
      const commit = newest && commitOfMove(replica, newest);
      const counting =
        tag === null
          ? ofTag.filter(({ report }) => hasAnyRight(replica, report.device))
          : serversOfTag(replica, ofTag, tag).flatMap(({ held }) => held ?? []);
      return counting.map(({ report: { device, move, outcome } }) => ({
        ...{ device, name: deviceLabel(replica, device), tag, outcome },
        release: move && showId(move.state),
        isCurrent: move?.commit === commit,
      }));
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Calls `listener` soon after this process has got changed reports. Returns a function to stop. */
export function onFailedServersChange(replica: Replica, listener: () => void): () => void {
  let cancel: (() => void) | null = null;
  const stop = reportStoreOf(replica).listen((_, isChanged) => {
    if (!isChanged) return;
    cancel ??= replica.ports.clock.after(GATHER_MS, () => {
      cancel = null;
      listener();
    });
  });
  return () => (stop(), cancel?.());
}

export function failedServerText({
  name,
  tag,
  release,
  outcome,
}: Omit<FailedServer, 'device'>): UserText {
  const what = tag === null || release === null ? 'the newest files' : releaseText(tag, release);
  return say`${named(name)} failed at ${what}: ${OUTCOME_TEXTS[outcome]}`;
}
