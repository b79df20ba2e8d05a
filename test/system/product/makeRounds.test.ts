/** With real `make`, each build and each test uses the last edit, whoever has committed sources and outputs. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { textOf } from '../../support/anchor.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { skip } from '../../support/skip.js';

const MAKEFILE = `PAGES := $(patsubst src/%,dist/%,$(wildcard src/*))
all: $(PAGES)
\trm -f $(filter-out $(PAGES),$(wildcard dist/*))
dist/%: src/%
\tmkdir -p dist && cp $< $@
test: all
\t@cat dist/*
`;

describe('jobs that run make', function () {
  this.timeout(PRODUCT_TEST_MS);
  let top = '';
  before(() => (top = scratch()));
  after(() => discard(top));

  it('use the edit in each of ten rounds', async function () {
    if (spawnSync('make', ['--version']).status !== 0) skip(this, 'no make here');
    const desk = new Device(join(top, 'desk'), 'desk');
    const run = async (name: string, ...words: string[]): Promise<string> => {
      await desk.json(['job', 'submit', '--name', name, '--at', 'HEAD', ...words]);
      assert.equal((await desk.run(['worker', '--once'])).status, 0);
      return textOf(join(desk.root, `jobs/${name}.1.txt`));
    };
    desk.write('Makefile', MAKEFILE);
    await desk.json(['init', '--no-recovery-key']);
    for (let round = 0; round < 10; round++) {
      if (round % 3 === 1) desk.write('dist/page', 'built by hand\n');
      rmSync(join(desk.root, `src/only-${round - 1}`), { force: true });
      desk.write(`src/only-${round}`, '');
      await desk.json(['commit', '-m', 'other files']);
      if (round % 2 === 1) {
        const command = ['sh', '-c', `echo edit ${round} > src/page; echo done`];
        await run(`edit-${round}`, '--output', 'src/page', '--', ...command);
      } else {
        desk.write('src/page', `edit ${round}\n`);
        await desk.json(['commit', '-m', `job advert ${round}`]);
      }
      const wanted = new RegExp(`^edit ${round}$`, 'm');
      assert.match(await run(`alone-${round}`, '--', 'make', 'test'), wanted);
      await run(`build-${round}`, '--output', 'dist', '--', 'make');
      assert.deepEqual(readdirSync(join(desk.root, 'dist')), [`only-${round}`, 'page']);
      assert.match(textOf(join(desk.root, 'dist/page')), wanted);
      assert.match(
        await run(`test-${round}`, '--after', `build-${round}`, '--', 'make', 'test'),
        wanted,
      );
    }
  });
});
