/** Soaks with real processes in real time. A seed repeats their actions, but not the exact moments. */
import { runHundred, runTen } from '../../test/system/soak/anchor.js';
import { runAnchorKills } from '../../test/system/soak/anchorkill.js';
import { runBadLink } from '../../test/system/soak/badLink.js';
import { runCeiling } from '../../test/system/soak/ceiling.js';
import { runClaims } from '../../test/system/soak/claims.js';
import { runCtrlC } from '../../test/system/soak/ctrlC.js';
import { runDatabases } from '../../test/system/soak/databases.js';
import { runEditors } from '../../test/system/soak/editors.js';
import { runFleet } from '../../test/system/soak/fleet.js';
import { AFTER_LAST_PUSH_MS } from '../../test/system/soak/followers.js';
import { runJobs } from '../../test/system/soak/jobs.js';
import { runKills } from '../../test/system/soak/kill.js';
import { runLockedCounter } from '../../test/system/soak/lockedCounter.js';
import { runRelayKills, runTenRelayed } from '../../test/system/soak/relay.js';
import { runRolling } from '../../test/system/soak/rolling.js';
import { runRouterRow, SLOW_ROWS } from '../../test/system/soak/routers.js';
import { runRunnersAtOnce, runRunnersOnGit, SERVICES } from '../../test/system/soak/runners.js';
import { runStorageLock } from '../../test/system/soak/storageLock.js';
import { runStrongProcs } from '../../test/system/soak/strongprocs.js';
import { runTicketJobs } from '../../test/system/soak/ticketJobs.js';
import { eachOf, type Size, type Soak } from './soak.js';

export function processSoaks(size: Size): Record<string, Soak> {
  return { ...commandSoaks(size), ...groupSoaks(size), ...networkSoaks(size) };
}

/** For a soak whose runs share a set-up. */
function sharing(run: Soak['run'] & Required<Pick<Soak, 'end'>>): Pick<Soak, 'run' | 'end'> {
  return { run, end: run.end };
}

/** Commands, workers and CI runners that are killed, or that race. */
function commandSoaks(size: Size): Record<string, Soak> {
  const runners = size(300, 40);
  const runnersAtOnce = size(30, 15);
  const seconds = size(60, 15);
  return {
    kill: {
      what: 'real processes of the built wn, killed at a random moment',
      n: size(500, 12),
      ...sharing(runKills()),
    },
    'ctrl-c': {
      what: 'rounds in which each long-running command gets Ctrl-C at a random moment',
      n: size(100, 1),
      ...sharing(runCtrlC()),
    },
    jobs: {
      what: `rounds of ${seconds} s with five jobs a second for two workers, one of which is killed`,
      n: size(30, 1),
      ...sharing(runJobs({ seconds, perSecond: 5 })),
    },
    runners: {
      what: `Git repositories through which ${runners} runners write, one after the other`,
      n: 1,
      run: () => runRunnersOnGit(runners),
    },
    runnersatonce: {
      what: `kinds of storages through which ${runnersAtOnce} runners write, five at once, while two devices come back`,
      n: size(SERVICES.length, 1),
      run: (seed) => runRunnersAtOnce(seed, runnersAtOnce),
    },
  };
}

/** Anchors and storages that decide. */
function groupSoaks(size: Size): Record<string, Soak> {
  const ticketJobs = { jobs: 20, draws: size(1_000, 120) };
  const counter = { copies: 10, draws: size(20, 4) };
  const turns = size(70, 20);
  const commits = size(20_000, 3_000);
  const seconds = size(60, 30);
  return {
    claims: {
      what: 'races of twenty processes for one task, some killed, by turns without and with three anchors',
      n: size(200, 2),
      ...sharing(runClaims()),
    },
    lock: {
      what: `rounds in which ten copies draw ${counter.draws} numbers each under one claim, while leaders are killed`,
      n: 1,
      run: () => runLockedCounter(counter),
    },
    'storage-lock': {
      what: `rounds in which ten runners take one lock ${turns} times: at SeaweedFS, SFTP and Git in turn, with faults`,
      n: size(3, 1),
      run: (seed) => {
        const server = (['Git', 'SeaweedFS', 'SFTP'] as const)[seed % 3]!;
        const faults = { killEvery: 14, leaseS: 15, lateMsMax: 7_000 };
        return runStorageLock({ server, seed, runners: 10, turns, ...faults });
      },
    },
    'ticket-jobs': {
      what: `rounds in which 20 jobs without a copy draw ${ticketJobs.draws} numbers while anchors are killed`,
      n: 1,
      run: (seed) => runTicketJobs(seed, ticketJobs),
    },
    fleet: {
      what: `rounds of ${seconds} s with three anchors and four workers, amid kills, a stopped worker and a killed leader`,
      n: size(30, 1),
      ...sharing(runFleet({ seconds, perSecond: 1, kills: size(17, 8) })),
    },
    anchor: {
      what: 'rounds of ten nodes around an anchor, and then a hundred',
      n: 1,
      run: async () => `${await runTen(size(60, 10))}\n${await runHundred(size(600, 20))}`,
    },
    ceiling: {
      what: `rounds of ${commits} commits that an anchor, a worker and wn up follow, without growing`,
      n: 1,
      run: () => runCeiling(commits),
    },
    anchorkill: {
      what: 'histories around an anchor that is killed, or whose client is, amid a sync',
      n: size(50, 1),
      run: runAnchorKills,
    },
    strongprocs: {
      what: `rounds of ${seconds} s with eight clients around three anchors that vote, while all that can goes wrong`,
      n: size(10, 1),
      ...sharing(runStrongProcs({ clients: 8, seconds })),
    },
    rolling: {
      what: 'rounds in which all three anchors are replaced while eight clients write strongly',
      n: 1,
      run: () => runRolling(8),
    },
  };
}

/** Relays, routers and `wn up`. */
function networkSoaks(size: Size): Record<string, Soak> {
  const seconds = size(60, 10);
  const minutes = (whole: number, short: number): number =>
    Number(process.env['MINUTES'] ?? size(whole, short));
  return {
    relay: {
      what: `rounds of ten nodes through a relay, each committing for ${seconds} s`,
      n: 1,
      run: () => runTenRelayed({ seconds, nodes: 10, perSecond: 1, lateMsMax: AFTER_LAST_PUSH_MS }),
    },
    relaykill: {
      what: 'histories through a relay that is killed, or either end is, amid a sync',
      n: size(50, 1),
      run: (seed) => runRelayKills(seed),
    },
    routers: {
      what: 'pairs of routers and their troubles, between two devices that run wn up',
      ...eachOf(Object.entries(SLOW_ROWS), size, 3, async ([name, row]) =>
        console.log(`${name}: ${await runRouterRow(row)}`),
      ),
    },
    badlink: {
      what: 'joins, claims and uploads over a link with 600 ms, 1 Mbit/s and 2 % loss',
      n: size(3, 1),
      run: runBadLink,
      needs: { debian: 'vde-switch vde-wirefilter' },
    },
    editors: {
      what: `rounds of ${minutes(30, 1)} min (or MINUTES) in which two editors save under wn up, amid kills and cuts`,
      n: 1,
      run: (seed) => runEditors(seed, minutes(30, 1)),
    },
    databases: {
      what: `rounds of ${minutes(5, 0.5)} min (or MINUTES) in which two sqlite3 processes write under wn up, amid kills and cuts`,
      n: 1,
      run: (seed) => runDatabases(seed, minutes(5, 0.5)),
    },
  };
}
