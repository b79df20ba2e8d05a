import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { NO_REFERENCE_DATA, skip } from '../../support/skip.js';
import { caseFiles, declaredOut, runCase } from './cases.js';

const DATA = fileURLToPath(new URL('../../../../shared/data/raft-datadriven', import.meta.url));

describe("etcd's scripted Raft cases", () => {
  if (!existsSync(DATA)) {
    it('run', function () {
      skip(this, NO_REFERENCE_DATA);
    });
    return;
  }
  for (const path of caseFiles(DATA).filter((each) => declaredOut(each) === null)) {
    it(relative(DATA, path), () => {
      assert.equal(runCase(path), null);
    });
  }
});
