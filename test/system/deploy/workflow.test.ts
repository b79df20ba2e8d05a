/** The workflows for GitHub Actions. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../../support/program.js';
import { skip, whyNo } from '../../support/skip.js';

const FOLDER = '.github/workflows';

describe('the workflows for GitHub Actions', () => {
  it('pass actionlint', function () {
    const why = whyNo('actionlint', '-version', 'actionlint from conda-forge');
    if (why !== null) skip(this, why);
    const workflows = readdirSync(join(ROOT, FOLDER)).map((name) => join(FOLDER, name));
    const { status, stdout, stderr } = spawnSync('actionlint', workflows, {
      cwd: ROOT,
      encoding: 'utf8',
    });
    assert.deepEqual([status, stdout + stderr], [0, '']);
  });
});
