/** Soaks on other systems, and with the files in `deploy`. Most have one run, also in the short form. */
import { runOnKubernetes } from '../../test/system/soak/deploy/kubernetes.js';
import { runInMicroVm } from '../../test/system/soak/deploy/microVm.js';
import { runNixPackage } from '../../test/system/soak/deploy/nix.js';
import { runOnSlurm } from '../../test/system/soak/deploy/slurm.js';
import { runUnderSystemd } from '../../test/system/soak/deploy/systemd.js';
import { HOST_COUNT, runOnHost } from '../../test/system/soak/hosts.js';
import { runWasiTestsuite } from '../../test/system/soak/wasiTestsuite.js';
import { runUnderWine } from '../../test/system/soak/wine.js';
import type { Size, Soak } from './soak.js';

export function systemSoaks(size: Size): Record<string, Soak> {
  const slurmJobs = size(100, 30);
  return {
    systemd: {
      what: `emulated servers that run all units, wn up and a schedule, through a logout${size(' and a reboot', '')}`,
      n: 1,
      run: () => runUnderSystemd(size(['install', 'rebooted'], ['install'])),
      // The machine's clock counts instructions.
      isPatient: true,
      needs: { debian: 'qemu-system-x86 mmdebstrap e2fsprogs' },
    },
    wine: {
      what: 'installations on Windows under Wine, with a first session, a storage, jobs and claims',
      n: 1,
      run: runUnderWine,
      needs: { debian: 'wine wine64 binutils' },
    },
    hosts: {
      what: 'sessions on disks behind FUSE, in gVisor, and as a user without an account',
      n: HOST_COUNT,
      run: runOnHost,
      needs: {
        debian: 'fuse3 mergerfs fuse-overlayfs bindfs unionfs-fuse ntfs-3g gocryptfs sshfs runsc',
      },
    },
    microvm: {
      what: 'images of a worker that boot in qemu and run jobs',
      n: 1,
      run: runInMicroVm,
      needs: { debian: 'qemu-system-x86 busybox-static cpio' },
    },
    nix: {
      what: 'builds of the Nix package, whose worker runs jobs',
      n: 1,
      run: runNixPackage,
      needs: { debian: 'nix-bin busybox-static' },
    },
    slurm: {
      what: `clusters on which Slurm starts workers for ${slurmJobs} jobs`,
      n: 1,
      run: () => runOnSlurm(slurmJobs),
      needs: { debian: 'slurmctld slurmd slurm-client munge' },
    },
    kubernetes: {
      what: 'API servers that get the manifests, with the definition of KEDA in KEDA_CRD',
      n: 1,
      run: runOnKubernetes,
      needs: {
        conda: 'kubernetes-server etcd prometheus',
        repository: 'kedacore/keda',
        ref: 'main',
      },
    },
    wasi: {
      what: 'runs of the official tests of WASI preview 1, from the checkout in WASI_TESTSUITE',
      n: 1,
      run: runWasiTestsuite,
      needs: { repository: 'WebAssembly/wasi-testsuite', ref: 'prod/testsuite-base' },
    },
  };
}
