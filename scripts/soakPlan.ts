/**
 * What starts each soak of `soak.ts`. `test/release/soakPlan.test.ts` fails for a soak that is in no
 * set.
 */

export interface PlannedSoak {
  readonly soak: string;
  /** Fewer runs than the soak's default. */
  readonly n?: number;
  /** The first seed, which for some soaks is the number of a check. */
  readonly seed?: number;
  /** Packages that the soak needs besides those of `.ci/programs`, separated by spaces. */
  readonly debian?: string;
  readonly conda?: string;
  /** Another project that the soak reads. The weekly workflow checks it out into `outside`. */
  readonly repository?: string;
  readonly ref?: string;
}

const whole = (names: string): PlannedSoak[] =>
  names
    .trim()
    .split(/\s+/)
    .map((soak) => ({ soak }));

export const SOAK_PLAN = {
  /** `.ci/run`: at most two minutes. */
  ci: [{ soak: 'release-short' }],

  /** `npm run release`: about twenty minutes on two cores. */
  release: [
    // The comparison of the scenarios takes one core for that long, so all else runs beside it.
    { soak: 'release', n: 1 },
    { soak: 'release', n: 6, seed: 2 },
    { soak: 'application', n: 10 },
    { soak: 'application-operator', n: 5 },
    { soak: 'application-runners', n: 5 },
    { soak: 'application-damage', n: 5 },
    { soak: 'together', n: 5 },
    { soak: 'accidents', n: 5 },
    { soak: 'converge', n: 50 },
    { soak: 'crash', n: 50 },
    { soak: 'kill', n: 20 },
    { soak: 'anchorkill', n: 2 },
  ],

  /** `.github/workflows/weekly.yml`: each on a machine of its own, for at most six hours. */
  weekly: [
    { soak: 'seeds', n: 3 },
    ...whole('system processes measured checks faults staff-faults together-faults'),
    ...whole('release older-releases purge-release'),
    // Simulations.
    ...whole('application-retention retention-faults application-recovery recovery-faults'),
    ...whole(`
      application application-storage application-operator application-damage application-runners
      application-upgrade application-purge application-staff accidents accidents-upgrade together
      purge-kills fleet-simulated model replays converge moves verdicts deps revoking strong storage
      crash sizes`),
    // Real processes.
    ...whole(`
      kill ctrl-c damage claims lock storage-lock runners runnersatonce ticket-jobs scripts jobs fleet
      anchor anchorkill strongprocs rolling relay relaykill behindrelay routers editors databases`),
    // Other systems, and the files in `deploy`.
    { soak: 'badlink', debian: 'vde-switch vde-wirefilter' },
    {
      soak: 'hosts',
      debian: 'fuse3 mergerfs fuse-overlayfs bindfs unionfs-fuse ntfs-3g gocryptfs sshfs runsc',
    },
    { soak: 'wine', debian: 'wine wine64 binutils' },
    { soak: 'systemd', debian: 'qemu-system-x86 mmdebstrap e2fsprogs' },
    { soak: 'microvm', debian: 'qemu-system-x86 busybox-static cpio' },
    { soak: 'nix', debian: 'nix-bin busybox-static' },
    { soak: 'slurm', debian: 'slurmctld slurmd slurm-client munge' },
    {
      soak: 'kubernetes',
      conda: 'kubernetes-server etcd prometheus',
      repository: 'kedacore/keda',
      ref: 'main',
    },
    { soak: 'wasi', repository: 'WebAssembly/wasi-testsuite', ref: 'prod/testsuite-base' },
  ],
} satisfies Record<string, readonly PlannedSoak[]>;
