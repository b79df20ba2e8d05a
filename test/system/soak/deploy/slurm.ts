/** Runs `deploy/slurm` on a real Slurm cluster of one node. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../../../support/anchor.js';
import { DEPLOY, withSite, type Site } from './site.js';

const WORKERS = 3;
const WAIT_MS = 600_000;

const PROGRAMS = {
  slurmctld: "Debian's slurmctld",
  slurmd: "Debian's slurmd",
  sbatch: "Debian's slurm-client",
  munged: "Debian's munge",
  curl: 'curl',
};

export function runOnSlurm(jobCount: number): Promise<string> {
  return withSite(PROGRAMS, async (site) => {
    const env = {
      SLURM_CONF: await startCluster(site),
      TMPDIR: join(site.folder, 'local'),
      ...{ WN_WORKERS_MAX: `${WORKERS}`, WN_IDLE_EXIT: '10s' },
    };
    fs.mkdirSync(env.TMPDIR);
    const slurm = async (...words: string[]): Promise<string[]> =>
      (await site.run(words, env)).stdout.split('\n').filter((line) => line !== '');
    const scale = () => slurm(join(DEPLOY, 'slurm/wn-scale'), site.metrics, site.ticket);
    const workers = () => slurm('squeue', '--noheader', '--format=%i');
    const allHaveLeft = () =>
      eventually('the workers leave', async () => (await workers()).length === 0, WAIT_MS);

    await scale();
    assert.deepEqual(await workers(), [], 'no jobs, no workers');
    await site.submit(jobCount, ['--', 'sh', '-c', 'sleep 1; echo $SLURM_JOB_ID']);
    const startedMs = performance.now();
    await eventually('workers', async () => (await scale(), (await workers()).length > 0));
    await scale();
    assert.equal((await workers()).length, WORKERS);
    await allHaveLeft();
    const seconds = (performance.now() - startedMs) / 1_000;
    const jobs = await site.jobs();
    const done = jobs.filter(({ file, printed }) => /^state: succeeded$/m.test(file) && printed);
    assert.equal(done.length, jobCount);
    await scale();
    assert.deepEqual(await workers(), [], 'no jobs any more');

    // The signal that Slurm sends before the time limit.
    const [started, release] = [join(site.folder, 'started'), join(site.folder, 'release')];
    const held = `touch ${started}; until [ -e ${release} ]; do sleep 0.2; done; echo drained`;
    await site.submit(1, ['--', 'sh', '-c', held]);
    env.WN_IDLE_EXIT = '1h';
    await eventually('a worker', async () => (await scale(), (await workers()).length > 0));
    await eventually('the job', () => fs.existsSync(started), WAIT_MS);
    await slurm('scancel', '--batch', '--signal=TERM', ...(await workers()));
    fs.writeFileSync(release, '');
    await allHaveLeft();
    const drained = (await site.jobs()).find(({ printed }) => printed === 'drained\n');
    assert.match(drained?.file ?? '', /^state: succeeded$/m);

    const ends = await slurm('squeue', '--noheader', '--states=all', '--format=%T');
    assert.deepEqual(ends, Array<string>(WORKERS + 1).fill('COMPLETED'));
    assert.deepEqual(fs.readdirSync(env.TMPDIR), [], 'workers leave no copies behind');
    const used = new Set(done.map(({ printed }) => printed)).size;
    return `${used} workers finished ${jobCount} jobs and left in ${seconds.toFixed(0)} s; a stopped worker finished its job`;
  });
}

/** Returns the path of the cluster's configuration. */
async function startCluster(site: Site): Promise<string> {
  const at = (name: string): string => join(site.folder, name);
  const host = hostname().split('.')[0];
  fs.writeFileSync(at('munge.key'), randomBytes(128), { mode: 0o600 });
  const files = ['key', 'pid', 'seed'].map((kind) => `--${kind}-file=${at(`munge.${kind}`)}`);
  site.start('munge', ['munged', '--foreground', '--force', `--socket=${at('munge')}`, ...files]);
  await eventually('munge', () => fs.existsSync(at('munge')));
  const settings = [
    'ClusterName=wn',
    `SlurmctldHost=${host}(127.0.0.1)`,
    'SlurmUser=root',
    `AuthInfo=socket=${at('munge')}`,
    `StateSaveLocation=${at('state')}`,
    `SlurmdSpoolDir=${at('spool')}`,
    `SlurmctldPidFile=${at('slurmctld.pid')}`,
    `SlurmdPidFile=${at('slurmd.pid')}`,
    'ProctrackType=proctrack/linuxproc',
    'TaskPlugin=task/none',
    'MpiDefault=none',
    'MailProg=/bin/true',
    'MinJobAge=3600',
    'SelectType=select/cons_tres',
    'SelectTypeParameters=CR_CPU',
    // The jobs only wait, so the node may claim more processors than it has.
    'SlurmdParameters=config_overrides',
    `NodeName=${host} NodeAddr=127.0.0.1 CPUs=16`,
    'PartitionName=all Nodes=ALL Default=YES',
  ];
  const env = { SLURM_CONF: at('slurm.conf') };
  fs.writeFileSync(env.SLURM_CONF, `${settings.join('\n')}\n`);
  // No setting above uses control groups, and this plugin doesn't look for them until one does.
  fs.writeFileSync(at('cgroup.conf'), 'CgroupPlugin=cgroup/v1\n');
  fs.mkdirSync(at('spool'));
  site.start('slurmctld', ['slurmctld', '-D'], env);
  site.start('slurmd', ['slurmd', '-D'], env);
  await eventually('an idle node', async () => {
    const state = await site.run(['sinfo', '--noheader', '--format=%t'], env).catch(() => null);
    return state?.stdout === 'idle\n';
  });
  return env.SLURM_CONF;
}
