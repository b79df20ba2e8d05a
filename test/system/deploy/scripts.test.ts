/** Quick checks of the scripts in `deploy`. `test/system/soak/deploy` runs them for real. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { discard, scratch } from '../../support/device.js';
import { ROOT } from '../../support/program.js';
import { checkLine } from './line.js';

const METRICS = `# TYPE wn_jobs_due gauge
wn_jobs_due{workspace="one456789012",queue="default"} 9
wn_jobs_due{workspace="one456789012",queue="default-2"} 1000
wn_jobs_due{workspace="two",queue="default"} 8
wn_jobs_oldest_due_seconds{workspace="one456789012",queue="default"} 500
wn_jobs_running{workspace="one456789012",queue="default"} 4
`;

describe('the scripts in deploy', () => {
  it('run lines that wn takes', async function () {
    for (const path of ['slurm/wn-worker.sbatch', 'microvm/init']) {
      const text = readFileSync(join(ROOT, 'deploy', path), 'utf8').replaceAll('\\\n', '');
      const lines = [...text.matchAll(/^ *(?:as_)?wn (.*)$/gm)].map(([, line = '']) => line);
      assert.equal(lines.length, 3, path);
      for (const line of lines) await checkLine(line.split(/ +/));
    }
  });

  it('submit the workers that Slurm lacks for the jobs of a queue', () => {
    const folder = scratch();
    const standIn = (name: string, code: string): void =>
      writeFileSync(join(folder, name), `#!/bin/sh\n${code}\n`, { mode: 0o755 });
    standIn('curl', 'printf %s "$METRICS"');
    standIn('squeue', 'echo "one worker"');
    standIn('sbatch', 'echo submitted');
    const scale = (more: object) => {
      const env = { PATH: `${folder}:${process.env['PATH']}`, METRICS, ...more };
      const script = join(ROOT, 'deploy/slurm/wn-scale');
      const { status, stdout } = spawnSync(script, ['url', folder], { env, encoding: 'utf8' });
      return status === 0 ? stdout.split('\n').length - 1 : 'fails';
    };
    try {
      assert.equal(scale({}), 5);
      assert.equal(scale({ WN_WORKSPACE: 'one' }), 3);
      assert.equal(scale({ WN_WORKSPACE: 'one456789012'.padEnd(52, 'x') }), 3);
      assert.equal(scale({ WN_QUEUE: 'default-2', WN_WORKERS_MAX: '3' }), 2);
      assert.equal(scale({ WN_QUEUE: 'empty' }), 0);
      assert.equal(scale({ METRICS: 'up 1\n' }), 'fails');
    } finally {
      discard(folder);
    }
  });
});
