/** Tells the commits that only this copy has, as far as it knows. */
import { frontierNow, includes, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import { loadRemoteState } from '../../sync/remoteFiles.js';

/** Goes by what each remote had at the last exchange, and what other devices had when they last committed. */
export async function unsentTest(replica: Replica): Promise<(commit: CommitRef) => boolean> {
  const { history, config, ports, device } = replica;
  const states = await Promise.all(
    config.remotes.map(({ name }) => loadRemoteState(ports.storage, name)),
  );
  const others = [...frontierNow(history)].filter(([log]) => history.log(log)?.dev !== device);
  const elsewhere = [
    ...states.map((state) => frontierOfLogHeads((state?.seen ?? state)?.have ?? [])),
    ...others.map(([log, seq]) => history.frontierOf({ log, seq })),
  ];
  return (commit) =>
    history.log(commit.log)?.dev === device &&
    !elsewhere.some((frontier) => includes(frontier, commit));
}
