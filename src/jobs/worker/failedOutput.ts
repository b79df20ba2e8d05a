/** Keeps what a failed command has left at its outputs, such as a test's report, outside of all folders. */
import { adviceOf } from '../../core/errors.js';
import { printText } from '../../core/phrase.js';
import type { Repository } from '../../app/workspace/repository.js';
import { secretsIn } from '../../tree/scan/fileSecrets.js';
import { ruleAgainstNewPath } from '../../tree/scan/whyIgnored.js';
import { storeOutputRecord, type OutputRecord } from '../builds/outputRecord.js';
import { submitterOf, type LoadedJob } from '../client/load.js';
import { piecesOf } from '../engine/fileContent.js';
import { JOB_FAILED_OUTPUT_BYTES_MAX, JOB_FAILED_OUTPUT_FILES_MAX } from '../model/limits.js';
import {
  isSameVersion,
  recordedBuild,
  type BuiltFile,
  type KeptBuild,
  type LeftOutput,
} from './keepBuild.js';
import { whyNoRightTo } from './outputFiles.js';
import type { WorkerContext } from './workerContext.js';

export function keepFailedOutput(
  { repository, live }: WorkerContext,
  found: LoadedJob,
  { files, links, unfit }: LeftOutput,
): Promise<KeptBuild> {
  const { own, replica } = repository;
  return live.commit(async () => {
    const omitted = unfit.map(({ path, why }) => ({ path, why: printText(adviceOf(why).message) }));
    const [asGiven, stored] = [[...links], [] as BuiltFile[]];
    let bytes = 0;
    // The small files come first, because a report matters more than a dump.
    for (const file of files.toSorted((a, b) => a.data.byteLength - b.data.byteLength)) {
      const { path, data, version, given } = file;
      if (isSameVersion(version, given)) {
        asGiven.push(path);
        continue;
      }
      const isOver =
        stored.length === JOB_FAILED_OUTPUT_FILES_MAX ||
        bytes + data.byteLength > JOB_FAILED_OUTPUT_BYTES_MAX;
      const why = isOver
        ? 'it is over the limit for a failed job'
        : whyNotStored(repository, found, file);
      if (why !== null) omitted.push({ path, why });
      else [stored[stored.length], bytes] = [file, bytes + data.byteLength];
    }
    const packed = stored.map(({ path, data, executable = false, isPrivate = false }) => ({
      ...{ path, size: data.byteLength },
      ...{ executable, isPrivate },
    }));
    const record: OutputRecord = { asGiven, packed, omitted };
    const left = await replica.blobs.pins.during(async () => {
      const pack =
        stored.length === 0
          ? null
          : await replica.transact(async () => {
              const ref = await replica.blobs.store(contentsOf(stored), bytes);
              await replica.flush(null);
              return ref;
            });
      return storeOutputRecord(own, found, asGiven.length + packed.length, record, pack);
    });
    const notes = omitted.map(({ path, why }) => `didn’t keep ${path}: ${why}`);
    return recordedBuild(replica, left, notes);
  });
}

function* contentsOf(files: readonly BuiltFile[]): Generator<Uint8Array> {
  for (const { data } of files) yield* piecesOf(data);
}

function whyNotStored(
  { replica, own }: Repository,
  { node }: LoadedJob,
  { path, data, isPrivate = false }: BuiltFile,
): string | null {
  const refusal = whyNoRightTo(replica, submitterOf(replica, node), path);
  if (refusal !== null) return refusal;
  const isIgnored = replica.view.entry(path) === null && ruleAgainstNewPath(own.dir, path) !== null;
  if (isIgnored) return 'that path is ignored';
  const [secret] = secretsIn({ path, pieces: () => piecesOf(data), isPrivate }, 'all');
  return secret === undefined ? null : `it looks like ${secret.kind}`;
}
