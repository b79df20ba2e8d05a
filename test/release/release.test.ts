/** The parts of `npm run release`, in a small checkout and with mocks of buildah and Docker. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { buildImage } from '../../scripts/release/image.js';
import { checkNode, RELEASE_NODE, whyNotReady } from '../../scripts/release/ready.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { needs } from '../support/needs.js';
import { ROOT } from '../support/program.js';
import { skip, whyNo } from '../support/skip.js';

describe('a release', () => {
  let root = '';
  beforeEach(() => void (root = tempFolder()));
  afterEach(() => removeFolder(root));

  function write(path: string, text: string) {
    fs.mkdirSync(dirname(join(root, path)), { recursive: true });
    fs.writeFileSync(join(root, path), text, { mode: 0o755 });
  }

  it('is built with the Node.js of the recipes and the image', () => {
    assert.deepEqual(checkNode(`${RELEASE_NODE}.1.0`), []);
    for (const other of ['24.20.0', '27.0.0']) assert.match(checkNode(other)[0], /but this is/);
    for (const path of ['Dockerfile', 'docs/guide/ci.md']) {
      const text = fs.readFileSync(join(ROOT, path), 'utf8');
      const named = text.match(/(?<=\bnode(:|-version: ))\d+/g);
      assert.deepEqual(new Set(named), new Set([`${RELEASE_NODE}`]), path);
    }
  });

  describe('begins only', () => {
    const git = (...args: string[]) =>
      execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@a.test', ...args], {
        cwd: root,
        env: { PATH: process.env['PATH'], HOME: root },
        stdio: 'pipe',
      });
    function commit(path: string, text: string) {
      write(path, text);
      git('add', '.');
      git('commit', '-m', path);
      return whyNotReady(root).join('\n');
    }

    beforeEach(function () {
      const why = whyNo('git', '--version', 'Git');
      if (why !== null) skip(this, why);
      git('init');
      write('package.json', '{"version": "1.1.0"}');
      write('package-lock.json', '{"version": "1.1.0"}');
      write('test/abi/1.1.0/expected.json', '{}');
      write('deploy/k8s/kustomization.yaml', 'newTag: 1.1.0\n');
      assert.equal(commit('CHANGELOG.md', '# Log\n## 1.1.0\n- New.\n## 1.0.0\n- First.\n'), '');
    });

    it('if all files have one version', () => {
      write('package-lock.json', '{"version": "1.0.0"}');
      const why = commit('deploy/k8s/kustomization.yaml', 'newTag: 1.1.01\n');
      assert.match(why, /^package-lock.json has another.*\ndeploy\S* has another/);
    });

    it('if the changelog lists all changes under that version', () => {
      for (const [text, why] of [
        ['## Unreleased\n- A.\n## 1.1.0\n- B.\n', /changes after 1.1.0/],
        ['## Unreleased\n- A.\n## 1.0.0\n- B.\n', /must begin with/],
        ['## 1.1.0\n- A.\n## Unreleased\n- B.\n', /still has/],
        ['## 1.1.0\n\n## 1.0.0\n- B.\n', /lists no change/],
      ] as const)
        assert.match(commit('CHANGELOG.md', text), why);
    });

    it('if all is committed', () => {
      write('src/new.ts', '');
      assert.deepEqual(whyNotReady(root), ['commit these files first:\n?? src/']);
    });

    it('if a repository of this version is recorded', () => {
      git('rm', '-r', 'test');
      assert.match(commit('a.md', ''), /^test\/abi\/1.1.0 is missing/);
    });

    it('if the pages install this version', () => {
      assert.equal(commit('README.md', 'Install GIT-URL#v1.1.0.'), '');
      assert.match(commit('docs/ci.md', 'OWNER/wn@v1.0.0'), /^docs\/ci.md:\S+ names another tag/);
    });

    it('if no other source has the version’s tag', () => {
      git('tag', 'v1.1.0', String(git('commit-tree', '-p', '@', '-m', 'built', '@^{tree}')).trim());
      assert.deepEqual(whyNotReady(root), []);
      assert.match(commit('src/new.ts', ''), /the tag v1.1.0 was built from another commit/);
    });
  });

  describe('builds the image', () => {
    /** The mock fails for each call that has the word `failsAt`. */
    function build(program: string, failsAt = 'nothing') {
      write('Dockerfile', 'FROM node:22 AS build\nFROM node:22\n');
      write(
        `bin/${program}`,
        `#!/bin/sh\necho "$*" >> calls\ncase $* in *${failsAt}*) exit 1; esac\n`,
      );
      return buildImage(root, 'wn:1.1.0', { PATH: join(root, 'bin') });
    }
    const calls = () => fs.readFileSync(join(root, 'calls'), 'utf8');

    before(function () {
      needs(this, 'a POSIX shell');
    });

    for (const program of ['buildah', 'docker']) {
      it(`with ${program}, without a pull`, () => {
        assert.equal(build(program), `${program} has built the image wn:1.1.0.`);
        assert.match(calls(), /^build .*--pull(-never|=false) --tag wn:1.1.0 \.$/m);
      });

      it(`not if ${program} lacks the base, and says so`, () => {
        assert.match(build(program, 'inspect'), /^No image.* pull docker.io\/library\/node:22$/);
        assert.doesNotMatch(calls(), /build|pull/);
      });
    }

    it('not without either program, and says so', () => {
      assert.match(build('other'), /^No image was built: neither/);
    });

    it('or fails', () => {
      assert.throws(() => build('buildah', 'build'), /has failed to build/);
    });
  });
});
