/** The tag and the downloads of a release, made from a small checkout. `.ci/install` tries the real ones. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { copyPackage, writeDownloads } from '../../../scripts/release/packages.js';
import { commitPackage, makeTag } from '../../../scripts/release/tag.js';
import { discard, scratch } from '../../support/device.js';
import { skip, whyNo } from '../../support/skip.js';
import { blockWith, guidePage } from '../support/ciRecipes.js';

const FILES = {
  '.gitignore': 'dist/\n',
  'package.json': JSON.stringify({
    name: 'wn',
    version: '1.1.0',
    files: ['bin', 'dist'],
    scripts: { prepare: 'exit 1' },
  }),
  'README.md': '',
  LICENSE: '',
  'src/main.ts': '',
  'bin/wn.js': '#!/usr/bin/env node\n',
  'dist/wn.cjs': 'one\ntwo\r\n',
  'dist/wn-1.cache': 'first',
  'dist/wn.cdx.json': '{}',
  'dist/standalone/wn.cjs': 'standalone',
};
const PACKED =
  'LICENSE README.md bin/wn.js dist/standalone/wn.cjs dist/wn-1.cache dist/wn.cdx.json dist/wn.cjs package.json';

describe('a release’s tag', () => {
  let top = '';
  let root = '';
  let builds = 0;

  const sh = (script: string, cwd = root): string => {
    const env = { PATH: process.env['PATH'], HOME: top };
    return execFileSync('sh', ['-ec', script], { cwd, env, encoding: 'utf8', stdio: 'pipe' });
  };
  const words = (script: string): string => sh(script).trim().split(/\s+/).sort().join(' ');

  function write(path: string, text: string) {
    fs.mkdirSync(dirname(join(root, path)), { recursive: true });
    fs.writeFileSync(join(root, path), text, { mode: path.startsWith('bin/') ? 0o755 : 0o644 });
  }

  function build() {
    const folder = join(top, `package-${++builds}`);
    copyPackage(root, folder);
    return { folder, commit: commitPackage(root, folder, '1.1.0') };
  }

  beforeEach(function () {
    const why = whyNo('git', '--version', 'Git') ?? whyNo('ssh-keygen', '-?', 'OpenSSH');
    if (why !== null) skip(this, why);
    top = scratch();
    root = join(top, 'checkout');
    for (const [path, text] of Object.entries(FILES)) write(path, text);
    sh('git init -q; git add .; git -c user.name=a -c user.email=a@a.test commit -qm source');
    sh('git config core.autocrlf true');
  });
  afterEach(() => discard(top));

  it('has the package byte for byte, on top of the source, and changes nothing else', () => {
    const state = 'git branch -v; git status --porcelain --ignored; git ls-files --stage';
    const before = sh(state);
    assert.match(makeTag(root, build().commit, '1.1.0'), /new tag v1.1.0/);
    assert.equal(sh(state), before);
    assert.equal(sh('git rev-parse v1.1.0^'), sh('git rev-parse HEAD'));
    assert.equal(words('git ls-tree -r --name-only v1.1.0'), `.gitattributes ${PACKED}`);
    // The default of Git for Windows.
    sh('git clone -q -c core.autocrlf=true --branch v1.1.0 . ../clone; test -x ../clone/bin/wn.js');
    for (const path of ['bin/wn.js', 'dist/wn.cjs'] as const)
      assert.equal(sh(`cat ../clone/${path}`), FILES[path]);
    assert.equal(JSON.parse(sh('cat ../clone/package.json')).scripts, undefined);
  });

  it('stays after a second build of its source, whose package is then the tag’s', () => {
    makeTag(root, build().commit, '1.1.0');
    const tag = sh('git rev-parse v1.1.0');
    sh('mv dist/wn-1.cache dist/wn-2.cache');
    const { folder, commit } = build();
    assert.match(makeTag(root, commit, '1.1.0'), /stays as it was/);
    assert.equal(sh('git rev-parse v1.1.0'), tag);
    assert.equal(sh('ls dist/*.cache', folder), 'dist/wn-1.cache\n');
  });

  it('is never moved to another build', () => {
    const first = build().commit;
    write('dist/wn.cjs', 'other');
    const second = build().commit;
    makeTag(root, first, '1.1.0');
    assert.throws(() => makeTag(root, second, '1.1.0'), /already exists/);
    assert.throws(build, /this build differs from it in:\ndist\/wn.cjs\n/);
    assert.equal(sh('git rev-parse v1.1.0^{commit}').trim(), first);
  });

  it('and its downloads are signed, as the guide’s lines check', () => {
    const [key, out] = [join(top, 'key'), join(root, 'release')];
    sh(`ssh-keygen -q -t ed25519 -N '' -f ../key; ssh-keygen -q -t ed25519 -N '' -f ../other`);
    const { folder, commit } = build();
    writeDownloads(folder, out, key);
    makeTag(root, commit, '1.1.0', key);
    assert.equal(words('tar -tf release/wn-1.1.0.tgz | sed s,^package/,,'), PACKED);
    assert.equal(words('cut -c 67- release/SHA256SUMS'), 'wn-1.1.0.tgz wn.cdx.json wn.cjs');

    const lines = blockWith(guidePage('install.md'), 'ssh-keygen').replace(/\bv[\d.]+/, 'v1.1.0');
    const verify = (publicKey: string): string =>
      sh(lines.replace('KEY.pub', publicKey).replace('CLONE', '..'), out);
    assert.match(verify('../../key.pub'), /^wn.cjs: OK$/m);
    assert.throws(() => verify('../../other.pub'), { stdout: /^Could not verify signature/ });
    sh('echo >> wn.cjs', out);
    assert.throws(() => verify('../../key.pub'), /checksum did NOT match/);
  });

  it('has no downloads if the key can’t sign', () => {
    const missing = join(top, 'missing');
    assert.throws(() => writeDownloads(build().folder, join(top, 'out'), missing), /No such file/);
  });
});
