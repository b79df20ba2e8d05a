import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { read, renewed, SESSION_FILES } from '../../../scripts/sessions.js';
import { GitHost } from '../../../scripts/sessions/gitHost.js';
import { whyNoGitServer } from '../../support/gitserver.js';
import { skip } from '../../support/skip.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';

describe('sessions in the pages print what they show (npm run gen:sessions)', function () {
  this.timeout(PRODUCT_TEST_MS);
  for (const path of SESSION_FILES) {
    it(path, function () {
      const { stdout } = spawnSync('script', ['--version'], { encoding: 'utf8' });
      if (!String(stdout).includes('util-linux')) skip(this, 'util-linux has no script here');
      const why = GitHost.isNamedIn(read(path)) ? whyNoGitServer() : null;
      if (why !== null) skip(this, why);
      assert.equal(renewed(path), read(path));
    });
  }
});
