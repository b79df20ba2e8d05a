/** Checks that a checkout is one version, with its changelog, and that Git has all of it. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commitOf, tagOf } from './tag.js';

/** The other files that name the version. `npm run gen:check` covers the generated ones. */
const VERSION_IN = {
  'package-lock.json': /"version": "(.*)"/,
  'deploy/k8s/kustomization.yaml': /newTag: (.*)/,
};

/** The tag in a line that installs `wn`. */
const TAG_IN_PAGES = '(GIT-URL#|OWNER/wn@)v[0-9.]*[0-9]';

/** The package's code cache fits only the Node.js that builds it. The recipes and the image use this one. */
export const RELEASE_NODE = 26;

/** `version` is that of the running Node.js. Returns a sentence if it can't build a release. */
export function checkNode(version: string): string[] {
  if (Number.parseInt(version) === RELEASE_NODE) return [];
  return [
    `releases are built with Node.js ${RELEASE_NODE}, but this is ${version}; put nodejs.org's newest ${RELEASE_NODE} first on the PATH`,
  ];
}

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
    ...checkRecording(root, `test/abi/${version}`),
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

function checkRecording(root: string, folder: string): string[] {
  return existsSync(join(root, folder))
    ? []
    : [
        `${folder} is missing; record and commit it: node --import ./scripts/typescript.mjs test/abi/record.ts ${folder}`,
      ];
}

function checkGit(root: string, version: string): string[] {
  const git = (...args: readonly string[]) =>
    spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  const changes = git('status', '--porcelain');
  if (changes.status !== 0) return ['this folder is no Git checkout; release from a clone'];
  if (changes.stdout !== '') return [`commit these files first:\n${changes.stdout.trimEnd()}`];
  const tag = tagOf(version);
  const cited = git('grep', '--only-matching', '-E', TAG_IN_PAGES, '--', 'README.md', 'docs');
  const reasons = (cited.stdout.match(/.+/g) ?? [])
    .filter((line) => !line.endsWith(tag))
    .map((line) => `${line} names another tag; change it to ${tag}`);
  const isTagged = commitOf(root, `refs/tags/${tag}`) !== undefined;
  if (isTagged && commitOf(root, `refs/tags/${tag}^`) !== commitOf(root, 'HEAD'))
    reasons.push(
      `the tag ${tag} was built from another commit; set a new version in package.json, or if nobody has that tag: git tag --delete ${tag}`,
    );
  return reasons;
}
