/**
 * Keeps a command's outputs in its job's record, outside of all folders: those of a failed command, and
 * a build that its worker doesn't commit (docs/design/job-folders.md).
 */
import type { Repository } from '../../app/workspace/repository.js';
import { utf8 } from '../../core/bytes.js';
import { memoize } from '../../core/collections.js';
import { adviceOf, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { printText } from '../../core/phrase.js';
import { sleep } from '../../core/retry.js';
import { parentPath } from '../../tree/paths/names.js';
import { secretsIn, type CheckedFile } from '../../tree/scan/fileSecrets.js';
import { secretCheckOf, uncommittedSecret } from '../../tree/scan/secretCheck.js';
import { ruleFinderBelow } from '../../tree/scan/whyIgnored.js';
import {
  filesAt,
  storeOutputRecord,
  type PackedFile,
  type RecordedLink,
} from '../builds/outputRecord.js';
import { submitterOf, type LoadedJob } from '../client/load.js';
import { UNCOMMITTED_FIELD } from '../client/uncommittedOutputs.js';
import { piecesOf } from '../engine/fileContent.js';
import {
  JOB_FAILED_OUTPUT_BYTES_MAX,
  JOB_FAILED_OUTPUT_FILES_MAX,
  JOB_RECORDED_BYTES_MAX,
  JOB_RECORDED_FILES_MAX,
} from '../model/limits.js';
import {
  isSameVersion,
  recordedBuild,
  type BuiltFile,
  type KeptBuild,
  type LeftOutput,
} from './keepBuild.js';
import { notKept, whyForbiddenPath, whyNoRightTo } from './outputFiles.js';
import { SLICE_MS } from './stateFiles.js';
import { toShownText } from './stepArguments.js';
import type { WorkerContext } from './workerContext.js';

/** Keeps all files, or throws `invalid`. `why` continues "the outputs aren't committed, because". */
export async function recordBuild(
  worker: WorkerContext,
  found: LoadedJob,
  output: LeftOutput,
  why: string,
): Promise<KeptBuild> {
  const { own, replica } = worker.repository;
  const { name, attempt, at } = found.job;
  const { changed, asGiven } = splitByChange(output);
  const links = output.newLinks;
  requireWithinLimits(changed, links);
  const secrets = secretCheckOf(own);
  // The same secrets pass as in a commit, so a job doesn't fail only because a later one was faster.
  const secretIn = (file: CheckedFile) => uncommittedSecret(own, file, secrets)?.looksLike;
  const whyRefused = refusalTest(worker.repository, found, output, secretIn);
  await forEachInSlices(worker, [...changed, ...links], (file) => {
    const refusal = whyRefused(file);
    if (refusal !== null) throw notKept(file.path, refusal);
  });
  return worker.live.commit(async () => {
    // No later purge would find the outputs of a purged job.
    if (replica.purges.scope.nodes.has(found.node))
      throw new WnError('invalid', 'its files can’t be kept: the job was purged');
    const left = new Set([...asGiven, ...[...changed, ...links].map(({ path }) => path)]);
    const record = {
      // Version 0.10 would take these for the job's. Without them it counts too few files, and fails.
      foreign: filesAt(replica, at!.output).map(({ path }) => path),
      packed: changed.map((file) => ({ ...packedFile(file), hash: file.version.hash })),
      ...{ asGiven, links, removed: [...output.given.difference(left)] },
    };
    const contents = changed.map(({ data }) => data);
    const stored = await storeOutputRecord(own, found, left.size, record, contents);
    const fetch = printText(wn('job output', [name]));
    const note = `kept the outputs for ${fetch}, and didn’t commit them, because ${why}`;
    const fields = { [UNCOMMITTED_FIELD]: `${attempt} ${toShownText(why)}` };
    return recordedBuild(replica, stored, [note], fields);
  });
}

function requireWithinLimits(files: readonly BuiltFile[], links: readonly RecordedLink[]): void {
  const refuse = (limit: string): never => {
    throw new WnError('invalid', `its files can’t be kept: a job’s record holds at most ${limit}`);
  };
  if (files.length + links.length > JOB_RECORDED_FILES_MAX)
    refuse(`${JOB_RECORDED_FILES_MAX} files`);
  if (files.reduce((sum, { data }) => sum + data.byteLength, 0) > JOB_RECORDED_BYTES_MAX)
    refuse(`${JOB_RECORDED_BYTES_MAX / 2 ** 20} MiB`);
}

/** Keeps as many files as it may, such as a test's report, and lists the others. */
export async function recordFailedOutput(
  worker: WorkerContext,
  found: LoadedJob,
  output: LeftOutput,
): Promise<KeptBuild> {
  const { own, replica } = worker.repository;
  const { changed, asGiven } = splitByChange(output);
  const omitted = output.unfit.map(({ path, why }) => ({
    path,
    why: printText(adviceOf(why).message),
  }));
  const secretIn = (file: CheckedFile) => secretsIn(file, 'all')[0]?.kind;
  const whyRefused = refusalTest(worker.repository, found, output, secretIn);
  const [files, links]: [BuiltFile[], RecordedLink[]] = [[], []];
  let bytes = 0;
  // The small files come first, because a report matters more than a dump.
  const bySize = changed.toSorted((a, b) => a.data.byteLength - b.data.byteLength);
  await forEachInSlices(worker, [...bySize, ...output.newLinks], (file) => {
    const size = 'data' in file ? file.data.byteLength : 0;
    const isOver =
      files.length + links.length === JOB_FAILED_OUTPUT_FILES_MAX ||
      bytes + size > JOB_FAILED_OUTPUT_BYTES_MAX;
    const why = isOver ? 'it is over the limit for a failed job' : whyRefused(file);
    if (why !== null) return void omitted.push({ path: file.path, why });
    bytes += size;
    if ('data' in file) files.push(file);
    else links.push(file);
  });
  return worker.live.commit(async () => {
    const record = { asGiven, packed: files.map(packedFile), links, omitted };
    const count = asGiven.length + files.length + links.length;
    const contents = files.map(({ data }) => data);
    const stored = await storeOutputRecord(own, found, count, record, contents);
    const notes = omitted.map(({ path, why }) => `didn’t keep ${path}: ${why}`);
    return recordedBuild(replica, stored, notes);
  });
}

/** A record only names the files and links that are as the job got them. */
function splitByChange({ files, links }: LeftOutput): {
  readonly changed: readonly BuiltFile[];
  readonly asGiven: readonly string[];
} {
  const { changed = [], same = [] } = Object.groupBy(files, ({ version, given }) =>
    isSameVersion(version, given) ? 'same' : 'changed',
  );
  return { changed, asGiven: [...links, ...same.map(({ path }) => path)] };
}

function packedFile({ path, data, executable = false, isPrivate = false }: BuiltFile): PackedFile {
  return { path, size: data.byteLength, executable, isPrivate };
}

/** The search for secrets in a large output takes longer than the job's lease. */
async function forEachInSlices<Item>(
  { live, context: { clock }, repository }: WorkerContext,
  items: readonly Item[],
  visit: (item: Item) => void,
): Promise<void> {
  // The ignore rules are read from the worker's folder.
  await live.write(() => repository.own.updateFiles());
  let next = 0;
  const visitSlice = (): boolean => {
    const untilMs = clock.monotonicMs() + SLICE_MS;
    while (next < items.length && clock.monotonicMs() < untilMs) visit(items[next++]!);
    return next < items.length;
  };
  while (await live.read(visitSlice)) await sleep(clock, 0);
}

/** Returns a function that says why a record may not have a file or link, or gives null. */
function refusalTest(
  { replica, own }: Repository,
  { node, job }: LoadedJob,
  { folders }: LeftOutput,
  secretIn: (file: CheckedFile) => string | undefined,
): (file: BuiltFile | RecordedLink) => string | null {
  const submitter = submitterOf(replica, node);
  const tops = new Set(job.at!.output);
  const finderFor = memoize(Infinity, (top: string) =>
    ruleFinderBelow(own.dir, top, folders.has(top)),
  );
  const ruleAgainst = (path: string): string | null => {
    if (replica.view.entry(path) !== null) return null;
    let top = path;
    while (top !== '' && !tops.has(top)) top = parentPath(top);
    return finderFor(top)(path);
  };
  return (file) => {
    const { path } = file;
    const refusal = whyForbiddenPath(path) ?? whyNoRightTo(replica, submitter, path);
    if (refusal !== null) return refusal;
    const rule = ruleAgainst(path);
    if (rule !== null) return `it is ignored by ${rule}`;
    const { data, isPrivate } =
      'data' in file ? file : { data: utf8(file.target), isPrivate: false };
    const secret = secretIn({ path, pieces: () => piecesOf(data), isPrivate });
    return secret === undefined ? null : `it looks like ${secret}`;
  };
}
