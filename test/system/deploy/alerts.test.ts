/** The rules for Prometheus. `test/world/anchors/alerts.test.ts` checks that anchors have their series. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../../support/program.js';
import { skip, whyNo } from '../../support/skip.js';

const FOLDER = join(ROOT, 'deploy/prometheus');

function alertsIn(file: string): readonly string[] {
  const names = readFileSync(join(FOLDER, file), 'utf8').match(/\bWn[A-Z]\w+/g);
  return [...new Set(names)].sort();
}

describe('deploy/prometheus/alerts.yaml', () => {
  it('passes its unit tests', function () {
    const why = whyNo('promtool', '--version', 'prometheus from Debian');
    if (why !== null) skip(this, why);
    const { status, stdout, stderr } = spawnSync(
      'promtool',
      ['test', 'rules', 'alerts.test.yaml'],
      {
        cwd: FOLDER,
        encoding: 'utf8',
      },
    );
    assert.equal(status, 0, stdout + stderr);
  });

  it('has a unit test for each alert', () => {
    assert.deepEqual(alertsIn('alerts.test.yaml'), alertsIn('alerts.yaml'));
  });
});
