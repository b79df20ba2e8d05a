/**
 * Submits jobs. Usually a job is an ordinary commit, which works offline. A job with an idempotency
 * key is a strong commit, so that only one of several submitters creates it.
 */
import { basename } from 'node:path';
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { toBase32 } from '../../core/bytes.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { REGISTER_BYTES_MAX } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import { asValue, type Value } from '../../core/encoding/value.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { piecesOf } from '../engine/fileContent.js';
import { isFinished, JOBS_FOLDER, type Job, type JobStateSpec } from '../model/job.js';
import { encodeBlobRef, type BlobRef } from '../../repo/blobs/api.js';
import type { OpSink } from '../../repo/draft.js';
import { commitDeviceIntroduction } from '../../repo/introduction.js';
import type { Replica } from '../../repo/replica.js';
import { fromJson, isMap } from '../../tree/fields/field.js';
import { registerWriteOp } from '../../tree/fields/fieldOps.js';
import { whyUnsafeName } from '../../tree/paths/names.js';
import type { Context } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import { ConsensusClient } from '../../app/group/client.js';
import { workCopyAfterClaimCheck } from '../../app/strong/commitLevel.js';
import { StrongCommitter } from '../../app/strong/strongCommit.js';
import {
  attachmentPath,
  isScriptOrWasmPath,
  type AttachmentKind,
  type PackedProgram,
} from './program.js';
import { hasOutputs, predecessorsOf } from './predecessors.js';
import { clearedJobOf, findClearedKey } from './clearedKeys.js';
import { programWord, findRunnableOrThrow } from './findByName.js';
import { findJob, jobPath } from './load.js';
import { JOB_SPEC_FIELD, TRIGGER_KEY } from '../../core/model/jobFiles.js';
import { tokenFromFlagOrEnv } from '../../app/claims/token.js';
import { parseDuration } from '../../tree/fields/dates.js';
import { asTyped, corrected, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { howMemberGetsRight } from '../../repo/rights/api.js';
import { deleteCancelledTrigger, registerTrigger } from './triggerFile.js';
import type { StrongDraft } from '../../tree/commit/strongDraft.js';

/** The value of the field `run`, with only those settings that the submitter gave. */
export type JobSpecValue = ReadonlyMap<string, Value>;

export interface JobSubmission {
  readonly name: string;
  /** True if the name is an idempotency key: submitting it again creates no second job. */
  readonly isKey: boolean;
  readonly run: JobSpecValue;
  /** The script that `run` names. Null for a command. */
  readonly program: PackedProgram | null;
  readonly timeoutMs: number;
  /** The script that submits this job. By default, the job whose command runs this program. */
  readonly parent?: Job;
  /** True if the user has let in a secret of the command or its variables. */
  readonly takesSecrets?: boolean;
}

const RANDOM_BYTES = 5;

/** A name for a new job: the name of its program with a random suffix. */
export function randomJobName({ ports }: Replica, command: readonly string[]): string {
  return `${programWord(command)}-${toBase32(ports.rng.bytes(RANDOM_BYTES))}`;
}

/**
 * Throws `denied` if this device lacks the `execute` right, because workers would ignore its jobs.
 */
export function checkExecuteRight(replica: Replica): void {
  if (replica.author.held.some(({ cap }) => hasRights(cap.act, RIGHT_BITS.execute))) return;
  throw new WnError('denied', 'this device lacks the right execute here', {
    safe: 'nothing was changed',
    hint:
      howMemberGetsRight(replica, { act: RIGHT_BITS.execute }) ??
      say`ask for a ticket with it: ${wn('invite', { act: 'write,strong,execute' })}`,
  });
}

/** Throws `usage` unless a worker could start the command. */
export function checkCommand(command: unknown): void {
  if (!Array.isArray(command) || command.some((word) => typeof word !== 'string')) {
    throw new WnError('usage', 'a command is a list of words', {
      hint: "nothing was submitted; write it like ['make', 'test']",
    });
  }
  if (command.length > 0) return;
  throw new WnError('usage', 'the command is missing', {
    safe: 'nothing was submitted',
    hint: say`write it after --: ${wn('job submit', { '--': ['make', 'test'] })}`,
  });
}

/** Throws `usage`. */
export function checkScriptPath(path: string): void {
  if (isScriptOrWasmPath(path)) return;
  const asCommand = corrected('job submit', ({ args: [, ...words], trailing, valuesOf }) => ({
    args: [],
    flags: {
      // Only a script takes `--input`.
      ...(valuesOf('input').length > 0 && {
        input: null,
        env: [...valuesOf('env'), ...valuesOf('input')],
      }),
      '--': [path, ...words, ...trailing],
    },
  }));
  throw new WnError('usage', `${path} isn't a script (.js, .mjs) or a module (.wasm)`, {
    safe: 'nothing was submitted',
    hint: say`write a command after --: ${asCommand}`,
  });
}

export interface JobSubmitFlags {
  readonly key?: string | undefined;
  readonly env?: readonly string[] | undefined;
  readonly queue?: string | undefined;
  readonly priority?: number | undefined;
  readonly after?: readonly string[] | undefined;
  readonly timeout?: string | undefined;
  readonly retries?: number | undefined;
}

/** Builds a script job's field `run`. `path` is only for display; the worker runs `program`. */
export function scriptJobSpec(
  replica: Replica,
  path: string,
  program: PackedProgram,
  input: unknown,
  flags: JobSubmitFlags,
): JobSpecValue {
  const given = fromJson(input);
  const hasInput = !isMap(given) || given.size > 0;
  return new Map<string, Value>([
    ['script', path],
    ['program', program.hash],
    ...(hasInput ? [['input', given] as const] : []),
    ...givenSettings(replica, flags),
  ]);
}

/** Builds a command job's field `run`. Throws `usage` or `not_found`. */
export function commandJobSpec(
  replica: Replica,
  command: readonly string[],
  flags: JobSubmitFlags,
  at: JobStateSpec | null = null,
): JobSpecValue {
  const settings = givenSettings(replica, flags);
  if (at === null) return new Map<string, Value>([['command', command], ...settings]);
  refuseClearedBuilds(replica, flags);
  // Workers ignore unknown keys. So each kind of job has its own key, and no worker runs a job
  // of a kind that it doesn't know in the wrong folder, or without the outputs of earlier jobs.
  const after = dependenciesOf(replica, flags);
  const getsOutputs = [...predecessorsOf(replica, after).values()].some(hasOutputs);
  return new Map<string, Value>([
    [getsOutputs ? 'execAfter' : 'exec', command],
    ['at', at.revision],
    ...(at.output.length > 0 ? [['output', at.output] as const] : []),
    ...settings,
    ['state', at.state],
  ]);
}

/** A job doesn't wait for a cleared key, so it would run on other sources, and without that build. */
function refuseClearedBuilds(replica: Replica, { key, after = [] }: JobSubmitFlags): void {
  // A key that was used creates no job.
  if (key !== undefined && (findJob(replica, key) ?? findClearedKey(replica, key)) !== null) return;
  for (const name of after.filter((each) => findClearedKey(replica, each) !== null)) {
    const cleared = clearedJobOf(replica, name);
    const jobs = cleared && [cleared, ...predecessorsOf(replica, cleared.job.after).values()];
    if (jobs?.some(hasOutputs) === false) continue;
    throw new WnError('not_found', `${name} was cleared away, so no job can get its build`, {
      safe: 'nothing was submitted',
      hint: 'submit the build again with another key, and name that key in --after',
    });
  }
}

/** The given flags alone, without defaults. */
export function givenSettings(
  replica: Replica,
  flags: JobSubmitFlags,
): readonly (readonly [string, Value])[] {
  const { env, queue, priority, after, timeout, retries } = flags;
  if (timeout !== undefined && parseDuration(timeout) <= 0) {
    throw new WnError('usage', 'the time-out of a job must be above 0', {
      safe: 'nothing was submitted',
      hint: 'for no limit, leave out --timeout',
    });
  }
  const given: readonly [string, Value | undefined][] = [
    ['env', env && new Map(env.map(parseEnvAssignment))],
    ['queue', queue],
    ['priority', priority],
    ['after', after && new Map(after.flatMap((name) => dependency(replica, name)))],
    ['timeout', timeout],
    ['retries', retries],
  ];
  return given.flatMap(([key, value]) => (value === undefined ? [] : [[key, value]]));
}

/** False if `after` names no job that still exists. A module then gets its files at once. */
export function waitsForOtherJobs(replica: Replica, { after = [] }: JobSubmitFlags): boolean {
  return after.some((name) => dependency(replica, name).length > 0);
}

/** The ids of the jobs in `--after`, by name. */
export function dependenciesOf(replica: Replica, { after = [] }: JobSubmitFlags): Job['after'] {
  return Object.fromEntries(after.flatMap((name) => dependency(replica, name)));
}

/** The name and id of a job in `--after`. Nothing for a key whose job succeeded and was cleared. */
function dependency(replica: Replica, name: string): readonly (readonly [string, string])[] {
  if (findClearedKey(replica, name)?.state === 'succeeded') return [];
  const { job } = findRunnableOrThrow(replica, name);
  return [[job.name, job.id]];
}

/** Reads `NAME=VALUE`. Throws `usage`. */
export function parseEnvAssignment(text: string): readonly [string, string] {
  const [, name, value] = /^([^=\0]+)=([^\0]*)$/.exec(text) ?? [];
  if (name !== undefined && value !== undefined) return [name, value];
  throw new WnError('usage', `not NAME=VALUE: ${text}`, {
    safe: 'nothing was submitted',
    hint: 'write a name, = and the value: --env PORT=80',
  });
}

/**
 * Creates a job. Returns false if a job with the same idempotency key exists. Throws `exists` or
 * `denied`; with a key, also `no_quorum`.
 */
export async function submitJobFile(
  context: Context,
  repository: Repository,
  submission: JobSubmission,
): Promise<boolean> {
  if (!submission.isKey && !submission.run.has(TRIGGER_KEY)) {
    await submitJobsInOneCommit(context, repository, [submission]);
    return true;
  }
  return repository.replica.blobs.pins.during(async () => {
    const stored = await prepareSubmission(context, repository, submission);
    // Publishes this device's capabilities in a commit, where workers look for its `execute` right.
    await commitDeviceIntroduction(repository.replica, repository.signer, context.lockTimeoutMs);
    return submitByGroup(context, repository, stored);
  });
}

/** Few, because a worker gets and checks a whole part even if it runs only one of its jobs. */
const JOBS_PER_PART = 8;

/** Submits jobs without keys in one commit. Throws `exists` or `denied`. */
export function submitJobsInOneCommit(
  context: Context,
  repository: Repository,
  submissions: readonly JobSubmission[],
): Promise<void> {
  return repository.replica.blobs.pins.during(() => commitJobs(context, repository, submissions));
}

async function commitJobs(
  context: Context,
  repository: Repository,
  submissions: readonly JobSubmission[],
): Promise<void> {
  const { replica } = repository;
  const stored: StoredSubmission[] = [];
  for (const submission of submissions)
    stored.push(await prepareSubmission(context, repository, submission));
  // If a job is submitting these, its fencing token makes the commit fail once it lost its claim.
  const work = await workCopyAfterClaimCheck(context, repository, { token: undefined });
  await work.change(
    null,
    (draft) => {
      draft.submitsJobs = true;
      let folder = replica.view.entry(JOBS_FOLDER)?.node;
      // In the order in which workers take them, so that one worker needs each part only once.
      for (const [at, submission] of stored.sort((a, b) => (a.name < b.name ? -1 : 1)).entries()) {
        if (at % JOBS_PER_PART === 0) draft.endPart();
        ({ folder } = addJobFile(replica, draft, folder, submission));
      }
    },
    { skipsCheck: true },
  );
}

/** Notes the job whose command submits this one, so that its cancellation reaches this one too. */
function withDefaultParent(
  { env }: Context,
  { replica }: Repository,
  submission: JobSubmission,
): JobSubmission {
  // A trigger outlives the job that has created it.
  const name = submission.run.has(TRIGGER_KEY) ? undefined : env['WN_JOB'];
  const parent =
    submission.parent ?? (name === undefined ? undefined : findJob(replica, name)?.job);
  return parent === undefined || isFinished(parent) ? submission : { ...submission, parent };
}

function withParent(run: JobSpecValue, { name, id }: Job): JobSpecValue {
  return new Map([...run, ['parent', new Map([[name, id]])]]);
}

/** A submission whose attachments are already in the blob store. */
interface StoredSubmission extends JobSubmission {
  readonly blobs: ReadonlyMap<AttachmentKind, BlobRef>;
}

async function prepareSubmission(
  context: Context,
  repository: Repository,
  given: JobSubmission,
): Promise<StoredSubmission> {
  const { replica } = repository;
  const submission = withDefaultParent(context, repository, given);
  const { name, program } = submission;
  const why = whyUnsafeName(`${name}.md`);
  if (why !== null) {
    throw new WnError('usage', `no job can be called ${name}: the name ${why}`, {
      safe: 'nothing was submitted',
      hint: 'choose another',
    });
  }
  if (encodeCanonical(submission.run).byteLength > REGISTER_BYTES_MAX) {
    throw new WnError(
      'too_large',
      `a job’s arguments and variables may have ${REGISTER_BYTES_MAX / 1024} KiB`,
      {
        safe: 'nothing was submitted',
        hint: 'name a folder instead of its files, or write the values into a file',
      },
    );
  }
  const blobs = new Map<AttachmentKind, BlobRef>();
  for (const [kind, content] of program?.attachments ?? []) {
    const store = async (): Promise<BlobRef> => {
      const ref = await replica.blobs.store(piecesOf(content), content.byteLength);
      await replica.flush(null);
      return ref;
    };
    blobs.set(kind, await replica.transact(store, context.lockTimeoutMs));
  }
  return { ...submission, blobs };
}

const TRIES_MAX = 5;

/**
 * Creates the job in the `jobs` folder that the group created, because the group accepts each name
 * in that folder only once. Returns false if the name is taken.
 */
async function submitByGroup(
  context: Context,
  repository: Repository,
  submission: StoredSubmission,
): Promise<boolean> {
  const { replica } = repository;
  const { timeoutMs } = submission;
  const group = new ConsensusClient(context, repository);
  const token = tokenFromFlagOrEnv(context, repository, undefined);
  const committer = new StrongCommitter(group, { expect: [], token, timeoutMs, skipsCheck: true });
  const decidedFolder = (): NodeId | undefined =>
    replica.view
      .entry(JOBS_FOLDER)
      ?.united.find((node) => replica.view.record(node).strong?.created != null);
  for (let tries = 1; ; tries++) {
    await group.refresh(timeoutMs);
    try {
      // A request can't write the list of triggers in a folder that it creates itself.
      if (
        submission.run.has(TRIGGER_KEY) &&
        replica.view.entry(JOBS_FOLDER)?.type !== 'file' &&
        decidedFolder() === undefined
      )
        await committer.change(
          null,
          (draft) => void draft.create(replica.root, JOBS_FOLDER, 'folder'),
        );
      await committer.change(null, (draft) => {
        if (findClearedKey(replica, submission.name) !== null)
          throw new WnError('exists', 'the key was used');
        const ours = decidedFolder();
        if (!submission.run.has(TRIGGER_KEY))
          return void addJobFile(replica, draft, ours, submission);
        const replaced = submission.isKey
          ? null
          : deleteCancelledTrigger(replica, draft, submission.name);
        const added = addJobFile(replica, draft, ours, submission, replaced);
        registerTrigger(
          replica,
          draft as StrongDraft,
          { ...added, name: submission.name },
          replaced,
        );
      });
      return true;
    } catch (error) {
      const { code } = rethrowIfBug(error);
      if (code === 'exists' && submission.isKey) return false;
      // Somebody else made the job or the folder at the same time.
      if (code !== 'conflict' || tries === TRIES_MAX) throw error;
    }
  }
}

/**
 * Adds the job's file to the draft, and returns it with its folder. Throws `exists` unless the name is free or `replaced` has it.
 * The check is part of the change, so that no other process can take the name in between.
 */
function addJobFile(
  replica: Replica,
  draft: OpSink,
  known: NodeId | undefined,
  { name, run, program, blobs, parent, takesSecrets }: StoredSubmission,
  replaced: NodeId | null = null,
): { readonly folder: NodeId; readonly node: NodeId } {
  draft.takesSecrets = takesSecrets;
  if ((replica.view.entry(jobPath(name))?.node ?? replaced) !== replaced) {
    throw new WnError('exists', `there is a job called ${name}`, {
      safe: 'nothing was submitted',
      hint:
        findJob(replica, name)?.job.at == null
          ? say`choose another name, or run it again: ${wn('job retry', [name])}`
          : 'choose another name, or leave out --name; a retry would use the earlier job’s revision',
    });
  }
  if ((replica.view.entry(JOBS_FOLDER)?.type ?? 'folder') !== 'folder') {
    throw new WnError('invalid', `${JOBS_FOLDER} is not a folder here, and jobs need one`, {
      safe: 'nothing was submitted',
      hint: say`give that another name: ${wn('mv', [workspacePath(JOBS_FOLDER), asTyped('NAME')])}`,
    });
  }
  const folder = known ?? draft.create(replica.root, JOBS_FOLDER, 'folder');
  const node = draft.create(folder, `${name}.md`, 'file');
  const fields: readonly (readonly [string | number, Value])[] = [
    ['type', 'job'],
    ['state', run.has(TRIGGER_KEY) ? 'waiting' : 'queued'],
    [JOB_SPEC_FIELD, parent === undefined ? run : withParent(run, parent)],
    ...(program === null ? [] : [[ATTRIBUTE.program, program.bytes] as const]),
  ];
  for (const [key, value] of fields) {
    draft.add(registerWriteOp(replica, node, [key], value, undefined));
  }
  for (const [kind, blob] of blobs) {
    const file = draft.create(folder, basename(attachmentPath(name, kind)), 'file');
    const body = asValue(encodeBlobRef(blob));
    draft.add(registerWriteOp(replica, file, [ATTRIBUTE.body], body, undefined));
    draft.add(registerWriteOp(replica, file, [ATTRIBUTE.format], 'whole', undefined));
  }
  return { folder, node };
}
