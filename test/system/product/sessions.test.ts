import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { PAIRING_PICTURE, read, renewed, SESSION_FILES } from '../../../scripts/sessions.js';
import { needsGitHost } from '../../../scripts/sessions/gitHost.js';
import { whyNoGitServer } from '../../support/gitserver.js';
import { skip } from '../../support/skip.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';
import { whyNoLab } from '../support/lab.js';
import { whyNoNamespaces } from '../support/namespaces.js';

describe('sessions in the pages print what they show (npm run gen:sessions)', function () {
  this.timeout(PRODUCT_TEST_MS);
  for (const path of SESSION_FILES) {
    it(path, async function () {
      const { stdout } = spawnSync('script', ['--version'], { encoding: 'utf8' });
      if (!String(stdout).includes('util-linux')) skip(this, 'util-linux has no script here');
      const why = needsGitHost(read(path)) ? whyNoGitServer() : null;
      if (why !== null) skip(this, why);
      const noLab = path === PAIRING_PICTURE ? whyNoLab() : whyNoNamespaces();
      if (noLab !== null) skip(this, noLab);
      assert.equal(await renewed(path), read(path));
    });
  }
});
