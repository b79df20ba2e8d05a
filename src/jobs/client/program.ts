/**
 * A copy of a script and its imports, or of a module and its input files, from the time of
 * submission. It is stored with the job, so that later edits of those files don't change the job.
 */
import { readFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import {
  asArray,
  asBytes,
  asText,
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../../core/encoding/canonical.js';
import { hashHex } from '../../core/model/crypto.js';
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { isWasmPath, moduleArguments, type Program } from '../engine/engine.js';
import { bytesOf, type BytesOrPieces } from '../engine/fileContent.js';
import { JOBS_FOLDER, type Job, type JobScriptSpec } from '../model/job.js';
import {
  JOB_MODULE_BYTES_MAX,
  JOB_PACKED_PROGRAM_BYTES_MAX,
  JOB_SOURCE_BYTES_MAX,
  JOB_SOURCE_FILES_MAX,
} from '../model/limits.js';
import { errnoOf } from '../../node/disk/faults.js';
import { nodeDeflate } from '../../node/deflate.js';
import type { Replica } from '../../repo/replica.js';
import { pathInside } from '../../node/disk/nativePaths.js';
import { fileHash } from '../../tree/text/renderFile.js';
import type { Repository } from '../../app/workspace/repository.js';
import {
  hashOfContent,
  openBlob,
  packInputs,
  unpackInputs,
  type SeekableContent,
} from './attachments.js';
import { submitterOf } from './load.js';
import { readSavedInputs, withCommittedInputs, type ModuleCall } from './moduleInputs.js';
import { mayReadPath } from './submitterRights.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { refuseUncommittedSecret } from '../../tree/scan/secretCheck.js';

export interface PackedProgram {
  readonly bytes: Uint8Array;
  readonly hash: string;
  /** What is too large for the job's own file, and is stored beside it. Empty for a script. */
  readonly attachments: ReadonlyMap<AttachmentKind, BytesOrPieces>;
}

/** The endings of the files beside a job: its WebAssembly module, and the module's input files. */
export const ATTACHMENT_KINDS = ['wasm', 'in'] as const;

export type AttachmentKind = (typeof ATTACHMENT_KINDS)[number];

type ReadFile = (file: string) => Promise<Uint8Array>;

const SCRIPT = /\.(?:js|mjs)$/i;

/** True if the path names a JavaScript or WebAssembly file, which an engine runs. */
export function isScriptOrWasmPath(path: string): boolean {
  return SCRIPT.test(path) || isWasmPath(path);
}

/**
 * Reads a program: a script with its imports, or a module with the files that its arguments name.
 * Throws `not_found`, `too_large`, `secret`, `usage` for a file that a module may not get, or `invalid` for a
 * script that doesn't parse or imports a package.
 */
export function packProgram(
  repository: Repository,
  file: string,
  call: Partial<ModuleCall> = {},
  read: ReadFile = readFile,
): Promise<PackedProgram> {
  if (!isWasmPath(file)) return packScript(repository, file, call.takesSecrets === true, read);
  return packModule(
    repository,
    file,
    { args: [], folder: '', isAfterOthers: false, ...call },
    read,
  );
}

async function packModule(
  repository: Repository,
  file: string,
  call: ModuleCall,
  read: ReadFile,
): Promise<PackedProgram> {
  const { root } = repository.location;
  const entry = workspacePath(root, file);
  const module = await readSource(root, entry, read);
  if (module.byteLength > JOB_MODULE_BYTES_MAX) {
    throw new WnError('too_large', `${entry} is too large for a job`, {
      safe: 'nothing was submitted',
      hint: `a module may have ${JOB_MODULE_BYTES_MAX / 2 ** 20} MiB`,
    });
  }
  const files = readSavedInputs(repository, call);
  const encoded = packInputs(files);
  const attachments = new Map<AttachmentKind, BytesOrPieces>([['wasm', module]]);
  // Earlier versions know only lists of three parts with the files in them, and refuse all others.
  const folder = call.folder === '' ? [] : [call.folder];
  const packWith = (inputs: Canonical): Promise<PackedProgram> =>
    pack([entry, inputs, fileHash(module), ...folder], attachments);
  const isSmall = encoded.byteLength <= JOB_SOURCE_BYTES_MAX;
  const inline = isSmall ? await packWith(decodeCanonical(bytesOf(encoded))) : null;
  if (inline !== null && inline.bytes.byteLength <= JOB_PACKED_PROGRAM_BYTES_MAX) return inline;
  attachments.set('in', encoded);
  return packWith(hashOfContent(encoded));
}

async function packScript(
  { location: { root }, own }: Repository,
  file: string,
  takesSecrets: boolean,
  read: ReadFile,
): Promise<PackedProgram> {
  // The package's WebAssembly needs SSE4.1, which the default CPU of QEMU and KVM lacks.
  const { parse } = await import('es-module-lexer/js');
  const entry = workspacePath(root, file);
  const files = new Map<string, Uint8Array>();
  const unread = [entry];
  let size = 0;
  for (let path = unread.pop(); path !== undefined; path = unread.pop()) {
    if (files.has(path)) continue;
    const bytes = await readSource(root, path, read);
    size += bytes.byteLength;
    if (size > JOB_SOURCE_BYTES_MAX || files.size === JOB_SOURCE_FILES_MAX) throw tooLarge(entry);
    // The program is stored compressed, where the check of the job's commit can't read it.
    if (!takesSecrets) refuseUncommittedSecret(own, { path, pieces: () => [bytes] });
    files.set(path, bytes);
    if (!SCRIPT.test(path)) continue;
    for (const name of importsOf(parse, path, Buffer.from(bytes).toString())) {
      unread.push(workspacePath(root, join(root, dirname(path), name)));
    }
  }
  const packed = await pack([entry, files, null], new Map());
  if (packed.bytes.byteLength > JOB_PACKED_PROGRAM_BYTES_MAX) throw tooLarge(entry);
  return packed;
}

/** `content` is `[entry, files or their attachment's hash, module's hash or null, folder?]`. */
async function pack(
  content: Canonical,
  attachments: PackedProgram['attachments'],
): Promise<PackedProgram> {
  const bytes = await nodeDeflate.deflateRaw(encodeCanonical(content));
  return { bytes, hash: hashOf(bytes), attachments };
}

type Parse = typeof import('es-module-lexer/js').parse;

/** The files that a script imports. Misses dynamic imports whose name is computed. */
function importsOf(parse: Parse, path: string, text: string): readonly string[] {
  let imports: ReturnType<Parse>[0];
  try {
    [imports] = parse(text, path);
  } catch (cause) {
    const line = text.slice(0, Number((cause as { readonly idx?: number }).idx ?? 0)).split('\n');
    throw new WnError('invalid', `${path}:${line.length} isn't valid JavaScript`, {
      safe: 'nothing was submitted',
      hint: `see the error: node --check ${path}`,
      cause,
    });
  }
  const names = imports.flatMap(({ specifier }) => specifier ?? []);
  const foreign = names.find((name) => !/^\.{1,2}\//.test(name));
  if (foreign === undefined) return names;
  throw new WnError('invalid', `${path} imports ${foreign}, and scripts can't use packages`, {
    safe: 'nothing was submitted',
    hint: 'import a file beside it, or run a program with job.run',
  });
}

async function readSource(root: string, path: string, read: ReadFile): Promise<Uint8Array> {
  try {
    return await read(join(root, path));
  } catch (cause) {
    const why = errnoOf(cause) === 'ENOENT' ? "doesn't exist" : "can't be read";
    throw new WnError('not_found', `the script ${path} ${why}`, {
      safe: 'nothing was submitted',
      hint: say`for a command, write -- before it: ${wn('job submit', { '--': ['make', 'test'] })}`,
      cause,
    });
  }
}

/** A path relative to the workspace, with forward slashes. Throws `invalid` outside. */
function workspacePath(root: string, file: string): string {
  const path = pathInside(root, resolve(root, file));
  if (path !== null) return path;
  throw new WnError('invalid', `${file} is outside of the workspace`, {
    safe: 'nothing was submitted',
    hint: `put the script into ${root}`,
  });
}

function tooLarge(path: string): WnError {
  return new WnError('too_large', `${path} and its imports are too large for a job`, {
    safe: 'nothing was submitted',
    hint: `the limit is ${JOB_PACKED_PROGRAM_BYTES_MAX / 1024} KiB compressed; leave the larger work to a program, and call that with job.run`,
  });
}

export function attachmentPath(job: string, kind: AttachmentKind): string {
  return `${JOBS_FOLDER}/${job}.${kind}`;
}

/**
 * Loads the program that is stored with a job. Throws `invalid` if it differs from the submitted
 * one, and `unreachable` if its WebAssembly module or input files haven't been synced here yet.
 */
export function loadProgram(replica: Replica, node: NodeId, job: Job): Program {
  const { view } = replica;
  if (job.script === null) throw new WnError('invalid', 'it has no script');
  const bytes = view.attribute(node, ATTRIBUTE.program);
  if (!(bytes instanceof Uint8Array) || hashOf(bytes) !== job.script.program) {
    throw programChanged();
  }
  const program = unpackProgram(bytes, job.script.input, (kind, hash) => {
    const entry = view.entry(attachmentPath(job.name, kind));
    // The commit that made the job also made this file, so no sync will bring it.
    if (entry === null)
      throw new WnError('invalid', `${attachmentPath(job.name, kind)} was deleted`);
    const content = view.content(entry.node);
    if (content.kind !== 'blob' || content.ref.hash !== hash) throw programChanged();
    const attachment = openBlob(replica.blobs, content.ref);
    if (attachment === null) throw attachmentMissing();
    return attachment;
  });
  if (!isWasmPath(program.entry)) return program;
  if (Object.keys(job.after).length === 0) return { ...program, env: job.env };
  const { entry, input, folder = '' } = program;
  const { [entry]: module = new Uint8Array(), ...saved } = program.files;
  const call = { args: moduleArguments(input), folder, isAfterOthers: true };
  const submitter = submitterOf(replica, node);
  const files = withCommittedInputs(replica, call, new Map(Object.entries(saved)), (path) =>
    mayReadPath(replica, submitter, path),
  );
  return { ...program, env: job.env, files: { ...Object.fromEntries(files), [entry]: module } };
}

/** A worker mostly runs the same script again. */
let lastScript: { readonly hash: string; readonly unpacked: Program } | undefined;

/** Unpacks a script that came with an offer. Throws `invalid` if it isn't the submitted one. */
export function unpackScript(bytes: unknown, { program, input }: JobScriptSpec): Program {
  if (!(bytes instanceof Uint8Array) || hashOf(bytes) !== program) throw programChanged();
  if (lastScript?.hash !== program) {
    const unpacked = unpackProgram(bytes, null, () => {
      throw programChanged();
    });
    lastScript = { hash: program, unpacked };
  }
  return { ...lastScript.unpacked, input };
}

/** Decompresses a packed program. Throws `invalid`. */
export function unpackProgram(
  bytes: Uint8Array,
  input: unknown,
  loadAttachment: (kind: AttachmentKind, hash: string) => SeekableContent,
): Program {
  const plain = nodeDeflate.inflateRaw(bytes, 2 * JOB_SOURCE_BYTES_MAX);
  if (plain === null) throw programChanged();
  const [path, stored, module = null, folder] = asArray(decodeCanonical(plain), 'program');
  const entry = asText(path, 'entry');
  const sources =
    typeof stored === 'string' ? unpackInputs(loadAttachment('in', stored)) : inlineFiles(stored);
  const compiled = module === null ? [] : [[entry, loadAttachment('wasm', asText(module, 'hash'))]];
  return {
    ...{ entry, input, files: Object.fromEntries([...sources, ...compiled]) as Program['files'] },
    ...(folder !== undefined && { folder: asText(folder, 'folder') }),
  };
}

function inlineFiles(stored: Canonical | undefined): readonly (readonly [string, Uint8Array])[] {
  if (!(stored instanceof Map)) throw programChanged();
  const files = [...(stored as ReadonlyMap<string, Canonical>)];
  return files.map(([name, data]) => [name, asBytes(data, 'a file')]);
}

function attachmentMissing(): WnError {
  return new WnError('unreachable', 'its module or its files have not arrived here yet');
}

function programChanged(): WnError {
  return new WnError('invalid', 'its program was changed after it was submitted');
}

function hashOf(bytes: Uint8Array): string {
  return hashHex('wn/program/1', bytes);
}
