/** Makes a release's tag of the built program, and uses its tree as a GitHub Action. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { copyPackage } from '../../../scripts/release/packages.js';
import { commitPackage, makeTag } from '../../../scripts/release/tag.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { ROOT } from '../../support/program.js';
import { skip, whyNo } from '../../support/skip.js';
import { GitHubJob, RUNNER_NODE, type Step } from '../support/gitHubJob.js';

const DRAW =
  'echo "drew $(wn set counters.md build++ --strong --ticket env:WN_TICKET --get values.build)"';
const setUp = (ticket: string): Step => ({ uses: 'OWNER/wn@v1.0.0', with: { ticket } });

describe('a release’s tag as a GitHub Action', function () {
  this.timeout(PRODUCT_TEST_MS);
  let top = '';
  let action = '';
  let ticket = '';

  function newJob(context: Record<string, string>, tree = action): GitHubJob {
    const temp = fs.mkdtempSync(join(top, 'job '));
    const env = { PATH: process.env['PATH'] ?? '', HOME: temp, TMPDIR: temp };
    return new GitHubJob({ workspace: temp, temp, action: tree, env, context });
  }

  before(async function () {
    const why = whyNo('git', '--version', 'Git');
    if (why !== null) skip(this, why);
    top = scratch();
    const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd: top });
    // Compression would take most of this test's time.
    sh(`git init -q source; cd source; git config core.compression 0
        git -c user.name=a -c user.email=a@a.test commit -q --allow-empty -m source`);
    const [source, folder] = [join(top, 'source'), join(top, 'package')];
    copyPackage(ROOT, folder);
    makeTag(source, commitPackage(source, folder, '1.0.0'), '1.0.0');
    // The runner unpacks GitHub's archive of the tag.
    sh(`git -C source archive --prefix "it's wn/" v1.0.0 | tar -x`);
    action = join(top, "it's wn");

    const desk = new Device(join(top, 'desk'), 'desk');
    desk.write('counters.md', '---\nbuild: 0\n---\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['commit', '-m', 'start']);
    const out = join(top, 'ticket');
    await desk.json(['invite', '--act', 'write,strong', '--via', desk.root, '--out', out]);
    ticket = fs.readFileSync(out, 'utf8');
  });
  after(() => void (top !== '' && discard(top)));

  it('passes actionlint', function () {
    const why = whyNo('actionlint', '-version', 'actionlint from conda-forge');
    if (why !== null) skip(this, why);
    // It checks an action only if a workflow of the same repository uses it.
    const project = join(top, 'source');
    fs.mkdirSync(join(project, '.github/workflows'), { recursive: true });
    fs.symlinkSync(action, join(project, 'wn'));
    const lint = (inputs: object): string => {
      const jobs = { a: { 'runs-on': 'ubuntu-latest', steps: [{ uses: './wn', with: inputs }] } };
      fs.writeFileSync(join(project, '.github/workflows/a.yml'), stringify({ on: 'push', jobs }));
      const { stdout, stderr } = spawnSync('actionlint', { cwd: project, encoding: 'utf8' });
      return stdout + stderr;
    };
    assert.equal(lint({ ticket: '${{ secrets.WN_TICKET }}' }), '');
    assert.match(lint({ token: 'x' }), /input "token" is not defined/);
  });

  it('lets later steps draw a number, also after they have set up another Node.js', async () => {
    const job = newJob({ 'secrets.WN_TICKET': ticket });
    const otherNode = `mkdir old; ln -s /bin/false old/node; echo "$PWD/old" >> "$GITHUB_PATH"`;
    await job.run([setUp('${{ secrets.WN_TICKET }}'), { run: otherNode }, { run: DRAW }]);
    assert.match(job.log, /^drew 1$/m);
    assert.ok(!job.log.includes(ticket.slice(20, 60)), job.log);
  });

  for (const chosen of [null, 20, 26])
    it(`leaves the job its ${chosen === null ? 'runner’s Node.js' : `Node.js ${chosen}`}, and the order of its programs`, async () => {
      const job = newJob({});
      const addTool = (name: string): Step => ({
        run: `mkdir ${name}; ln -s /bin/true ${name}/tool; echo "$PWD/${name}" >> "$GITHUB_PATH"`,
      });
      const own = { uses: 'actions/setup-node@v7', with: { 'node-version': `${chosen}` } };
      const look = '{ command -v node npm tool git; npm; node -p process.versions.node; }';
      await job.run([
        addTool('first'),
        ...(chosen === null ? [] : [own]),
        addTool('second'),
        { run: `echo '{"packageManager": "npm@11.0.0"}' > package.json; ${look} > before` },
        setUp(''),
        { run: `wn --version; ${look} | diff before -; npm` },
      ]);
      assert.match(job.log, new RegExp(`^wn \\d.*\nnpm of ${chosen ?? RUNNER_NODE}\n$`, 'm'));
      assert.deepEqual(job.installed, chosen === 20 ? [20, 26] : [26]);
    });

  it('hides a ticket that is no secret of GitHub’s from then on, also a wrapped one', async () => {
    const job = newJob({ 'steps.vault.outputs.ticket': ticket.replace(/.{64}/g, '$&\r\n') });
    await job.run([setUp('${{ steps.vault.outputs.ticket }}')]);
    job.log = '';
    await job.run([
      { run: `echo "$WN_TICKET"; echo "$WN_TICKET" | tr -d '\\r\\n'; echo; ${DRAW}` },
    ]);
    assert.match(job.log, /^drew \d$/m);
    assert.match(job.log.replace(/WN_TICKET:|drew \d/g, ''), /^[\s*]+$/);
  });

  it('takes a ticket only as text', async () => {
    const job = newJob({ 'secrets.WN_TICKET': '$(touch a)\nEOF\nOTHER=set\n%0A::add-mask::none' });
    const check = 'echo "${OTHER:-none}"; test ! -e a';
    await job.run([setUp('${{ secrets.WN_TICKET }}'), { run: check }]);
    assert.match(job.log, /^none$/m);
  });

  it('leaves the job’s own WN_TICKET alone without a ticket, as in a fork', async () => {
    const job = newJob({});
    await job.run([setUp('${{ secrets.WN_TICKET }}'), { run: 'echo "${WN_TICKET-unset}"' }]);
    assert.match(job.log, /^wn \d.*\n(.*\n)*unset$/m);
  });

  it('fails at once, in one sentence, for the source without a build', async () => {
    const source = join(top, 'main');
    for (const path of ['action.yml', 'bin', 'package.json'])
      fs.cpSync(join(ROOT, path), join(source, path), { recursive: true });
    await assert.rejects(newJob({}, source).run([setUp('')]), /\nwn: [^\n]*release’s tag[^\n]*\n$/);
  });
});
