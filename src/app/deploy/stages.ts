/** Connects tags to which separate jobs release, such as a canary and the production after an approval. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { StoredMoment } from '../../repo/tags/api.js';
import {
  foldersOfRelease,
  keysOfRelease,
  NO_FOLDER,
  type ReleaseRecord,
} from '../../tree/follow/moveRecord.js';
import { namesInProse } from '../results/inWords.js';
import type { Deployment } from './deployment.js';
import { mixStates } from './mix.js';
import { isOfBuild, type BuildMove, type BuildName, type Releases } from './releases.js';

/**
 * Production's last good state, with the hot fixes that a later stage has had since. Without those, a
 * canary would test each later build beside other files than the servers have. Null for a first release.
 */
export async function baseOfRelease(deployment: Deployment): Promise<StoredMoment | null> {
  const { replica, releases } = deployment;
  const good = releases.lastGood();
  if (good === null) return null;
  let base: StoredMoment = good.move.state;
  for (const later of releases.productions()) {
    const fixes = hotFixesSince(later, releases.production, good.madeAt);
    if (fixes.length === 0) continue;
    const keys = fixes.flatMap(keysOfRelease);
    base = mixStates(replica, base, later.lastGood()!.move.state, keys).stored;
    const builds = namesInProse(fixes.map(({ build }) => `build ${build}`).reverse());
    await deployment.report(`${releases.production} also gets ${builds} from ${later.production}`);
  }
  return base;
}

/** The hot fixes that have gone around `stage`, newest first. None unless a build has come from there. */
function hotFixesSince(later: Releases, stage: string, sinceAt: bigint): readonly ReleaseRecord[] {
  const fixes: ReleaseRecord[] = [];
  let isLaterStage = false;
  for (const { record, madeAt } of later.production === stage ? [] : later.inForce()) {
    if (madeAt <= sinceAt && (isLaterStage || fixes.length === 0)) break;
    if (record === null) continue;
    const earlier = record.tags.slice(0, record.tags.indexOf(later.production));
    const isFromStage = record.from === stage || earlier.includes(stage);
    // A hot fix may go to production first, so only a build shows the order of two tags.
    if (record.folder !== NO_FOLDER) isLaterStage ||= isFromStage;
    else if (madeAt > sinceAt && !isFromStage) fixes.push(record);
  }
  return isLaterStage ? fixes : [];
}

/** The releases that a promotion of the build takes, newest first: one for each folder. Throws `not_found`. */
export function passedParts(releases: Releases, build: BuildName): readonly BuildMove[] {
  const { name } = build;
  const passed = releases
    .passed(name)
    .filter(({ record }) => isOfBuild({ build: name, record }, build));
  const good = passed.filter((each) => releases.of(each.record.tags.at(-1)!).isGood(each));
  const isOwn = ({ record }: BuildMove): boolean => record.tags.at(-1) === releases.production;
  const sharesFolder = (a: BuildMove, b: BuildMove): boolean =>
    a.record.folder === b.record.folder ||
    foldersOfRelease(a.record).some((folder) => foldersOfRelease(b.record).includes(folder));
  // Another project may have had that number long ago.
  const waiting = good.filter((each) => !good.some((own) => isOwn(own) && sharesFolder(own, each)));
  const parts = waiting.filter(
    (each, at) => !waiting.slice(0, at).some((newer) => sharesFolder(newer, each)),
  );
  if (good.length > 0) return parts.length > 0 ? parts : good.slice(0, 1);
  const message =
    passed.length > 0
      ? `build ${name} was taken back`
      : `no build ${name}${build.folder === null ? '' : ` of ${build.folder}`} has passed`;
  throw new WnError('not_found', message, {
    safe: 'nothing was changed',
    hint: say`to release files under that name: ${wn('deploy', ['DIR'], { to: 'FOLDER', build: name })}`,
  });
}
