/** Checks that a checkout is one version, with its changelog, and that Git has all of it. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The other files that name the version. `npm run gen:check` covers the generated ones. */
const VERSION_IN = {
  'package-lock.json': /"version": "(.*)"/,
  'deploy/k8s/kustomization.yaml': /newTag: (.*)/,
};

export function versionOf(root: string): string {
  return (JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string })
    .version;
}

/** Returns one sentence for each thing to do before a release. */
export function whyNotReady(root: string): string[] {
  const version = versionOf(root);
  const read = (path: string): string => readFileSync(join(root, path), 'utf8');
  return [
    ...Object.entries(VERSION_IN)
      .filter(([path, pattern]) => pattern.exec(read(path))?.[1] !== version)
      .map(([path]) => `${path} has another version than package.json; set it to ${version}`),
    ...checkChangelog(read('CHANGELOG.md'), version),
    ...checkGit(root, version),
  ];
}

function checkChangelog(changelog: string, version: string): string[] {
  const [newest, ...earlier] = changelog
    .split(/^## /m)
    .slice(1)
    .map((entry) => ({ title: entry.split('\n', 1)[0], hasItems: /^- /m.test(entry) }));
  if (earlier.some(({ title }) => title === version))
    return [`CHANGELOG.md has changes after ${version}; give them a new version in package.json`];
  if (newest?.title !== version)
    return [`CHANGELOG.md must begin with the heading "## ${version}"`];
  if (earlier.some(({ title }) => title === 'Unreleased'))
    return [`CHANGELOG.md still has "## Unreleased"; move its items to ${version}`];
  return newest.hasItems ? [] : [`CHANGELOG.md lists no change for ${version}; add them`];
}

function checkGit(root: string, version: string): string[] {
  const git = (...args: readonly string[]) =>
    spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  // The release itself adds this folder.
  const butRecording = ['--', '.', `:!test/abi/${version}`];
  const changes = git('status', '--porcelain', ...butRecording);
  if (changes.status !== 0) return ['this folder is no Git checkout; release from a clone'];
  if (changes.stdout !== '') return [`commit these files first:\n${changes.stdout.trimEnd()}`];
  // Git exits with 1 for a difference, and with 128 if there is no such tag.
  return git('diff', '--quiet', `refs/tags/${version}`, 'HEAD', ...butRecording).status === 1
    ? [`the tag ${version} has other files; give this release a new version in package.json`]
    : [];
}
