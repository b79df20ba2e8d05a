/** What keeps a copy that follows a tag or publishes from its state, and the edits that it has put aside. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathForShell, shell, wn } from '../../core/hints/commandLine.js';
import { named, say } from '../../core/phrase.js';
import { ignoringSystemErrors } from '../../node/disk/faults.js';
import { hasPurgedContent } from '../../repo/purge/api.js';
import { PURGED_EDITS_FOLDER } from '../../tree/commit/purgedFiles.js';
import { ASIDE_FOLDER } from '../../tree/write/editsInTheWay.js';
import { countWithNoun } from '../results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { Publisher } from '../workspace/arrivals.js';
import type { Repository } from '../workspace/repository.js';
import { finding, repairOf, type CopyFinding } from './finding.js';
import { missingChosenFolder } from '../delivery/ownReport.js';

/** `scans` allows a look at each published file. */
export function deliveryFindings(repository: Repository, scans: boolean): CopyFinding[] {
  const { location, replica, work, arrivals } = repository;
  const { publisher } = arrivals;
  const found: CopyFinding[] = [];
  const tagProblem = work.followed.problem;
  if (tagProblem !== null) {
    const repair = repairOf(tagProblem, say`run: ${wn('sync')}`);
    found.push(finding('tag_missing', { message: tagProblem.message, repair }));
  }
  const problem = tagProblem === null ? (publisher?.problem ?? null) : null;
  if (problem !== null) {
    const repair = repairOf(problem, say`remove the cause, then run: ${wn('sync')}`);
    const subject = publisher?.folder() ?? '';
    found.push(finding('unpublished', { subject, message: problem.message, repair }));
  }
  const missing = missingChosenFolder(repository);
  if (missing !== null)
    found.push(
      finding('missing_folder', { message: missing.message, repair: repairOf(missing, '') }),
    );
  if (scans && publisher?.isOn() === true) found.push(...findingsBehindLink(publisher));
  const folder = join(location.data, ASIDE_FOLDER);
  const times = ignoringSystemErrors(() => readdirSync(folder).length) ?? 0;
  if (times > 0) {
    const when = times === 1 ? '' : ` ${countWithNoun(times, 'time')}`;
    const message = `local edits were put aside${when}, in ${folder}`;
    const repair = say`take what you need, then delete that folder: ${shell`rm -r ${pathForShell(folder)}`}`;
    found.push(finding('edits_aside', { message, repair }));
  }
  if (!replica.purges.isEmpty)
    found.push(...purgedEditFindings(join(location.data, PURGED_EDITS_FOLDER)));
  if (hasPurgedContent(replica)) {
    const message = 'a purge hasn’t finished here, so its content is still on this disk';
    const repair = say`free space if the disk is full, then run: ${wn('sync')}`;
    found.push(finding('unfinished_purge', { message, repair }));
  }
  return found;
}

/** Counts files, because the user may delete them and leave their folders. */
function purgedEditFindings(folder: string): CopyFinding[] {
  const entries = ignoringSystemErrors(() =>
    readdirSync(folder, { recursive: true, withFileTypes: true }),
  );
  const files = entries?.filter((entry) => !entry.isDirectory()).length ?? 0;
  if (files === 0) return [];
  const message = say`your edits of ${countWithNoun(files, 'purged file')} are in ${named(folder)}`;
  const repair = say`take what you need, then delete that folder: ${shell`rm -r ${pathForShell(folder)}`}`;
  return [finding('edits_aside', { subject: folder, message, repair })];
}

function findingsBehindLink(publisher: Publisher): CopyFinding[] {
  const subject = publisher.folder();
  const { damaged, added } = publisher.inspect();
  const found: CopyFinding[] = [];
  if (damaged.length > 0) {
    const message = say`somebody has changed or removed ${firstFew(damaged, 3)} in ${named(subject)}`;
    found.push(
      finding('published_damaged', { subject, message, repair: say`to repair it: ${wn('sync')}` }),
    );
  }
  if (added.length > 0) {
    const message = say`somebody has added ${firstFew(added, 3)} to ${named(subject)}`;
    const repair = 'move such files elsewhere, or the next switch puts them aside';
    found.push(finding('published_added', { subject, message, repair }));
  }
  return found;
}
