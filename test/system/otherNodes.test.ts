/** The built program and the simulated world on the executables of Node.js that `OTHER_NODES` lists. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';

import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { environment, finished, ROOT } from '../support/program.js';
import { ALL_ROUNDS, sample } from '../support/seed.js';
import { skip, whyNo } from '../support/skip.js';

const NODES = (process.env['OTHER_NODES'] ?? '').split(',');
/** These depend most on Node.js: signals, the loader, the addons, WebAssembly and both kinds of modules. */
const USUAL_TESTS = '@(ctrlC|library|standalone)';
/** The simulated world must know when Node's thread pool is idle. Storages in a folder use it most. */
const SIMULATED_TESTS = ['test/scenarios/remotes/remotes.test.ts', 'test/mainJob.test.ts'];

function testNode(this: Mocha.Suite, node: string): void {
  this.timeout(900_000);
  let home = '';
  const warningsFile = (): string => join(home, 'warnings');
  const warnings = (): string =>
    existsSync(warningsFile()) ? readFileSync(warningsFile(), 'utf8') : '';

  /** Every process that it starts adds its warnings to one file, since tests capture stderr. */
  const start = (...args: string[]) =>
    spawn(node, args, {
      cwd: ROOT,
      env: environment({
        HOME: home,
        PATH: `${dirname(node)}${delimiter}${process.env['PATH']}`,
        NODE_OPTIONS: `--redirect-warnings=${JSON.stringify(warningsFile())}`,
      }),
    });

  before(function () {
    if (node === '')
      skip(this, 'set OTHER_NODES to executables of other versions, separated by commas');
    const why = whyNo(node, '--version', 'nodejs from conda-forge');
    if (why !== null) skip(this, why);
    home = tempFolder();
  });
  beforeEach(() => rmSync(warningsFile(), { force: true }));
  after(() => home === '' || removeFolder(home));

  it('writes its warnings where these tests look', async () => {
    await finished(start('-e', 'process.emitWarning("seen")'));
    assert.match(warnings(), /Warning: seen/);
  });

  const SUITES = [
    ['smoke tests', [`test/smoke/${ALL_ROUNDS ? '*' : USUAL_TESTS}.test.ts`]],
    ['scenarios', SIMULATED_TESTS],
  ] as const;
  for (const [what, files] of sample(SUITES, ([name]) => name === 'smoke tests')) {
    it(`passes ${what} without a warning`, async () => {
      // Not by `npm test`, which would build again while other tests use the build.
      const mocha = start('node_modules/mocha/bin/mocha.js', ...files);
      const { status, stdout, stderr } = await finished(mocha);
      assert.equal(status, 0, stdout + stderr);
      assert.equal(warnings() + stderr, '');
    });
  }

  // V8 writes its complaints, such as an unknown flag, straight to stderr.
  it('starts an anchor that prints only its log', async () => {
    const ports = ['--listen', '127.0.0.1:0', '--http', '127.0.0.1:0'];
    const anchor = start('bin/wn.js', '--json', 'anchor', '--root', join(home, 'anchor'), ...ports);
    const ended = finished(anchor);
    await Promise.race([once(anchor.stdout, 'data'), ended]);
    anchor.kill('SIGTERM');
    const { stdout, stderr } = await ended;
    assert.match(stdout, /"ready":true/, stderr);
    assert.equal(warnings() + stderr.replace(/^\{.*\}\n/gm, ''), '');
  });
}

for (const node of NODES) {
  describe(`another Node.js ${node}`, function () {
    testNode.call(this, node);
  });
}
