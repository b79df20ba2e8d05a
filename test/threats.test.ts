import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './support/program.js';

describe('docs/design/threats.md', () => {
  it('names for every attack a test that is there', () => {
    const lines = readFileSync(join(ROOT, 'docs/design/threats.md'), 'utf8').split('\n');
    const attacks = lines.filter((line) => /^\| (?!attack )[^-]/.test(line));
    assert.ok(attacks.length > 25, `${attacks.length} attacks`);
    const untested = attacks.filter((line) => {
      const tests = [...line.matchAll(/`(test\/[^`]+\.ts)`/g)].map(([, path = '']) => path);
      return tests.length === 0 || tests.some((path) => !existsSync(join(ROOT, path)));
    });
    assert.deepEqual(untested, []);
  });
});
