/** Adds a photo or another file to a note. The file and the link to it are one commit. */
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH, type Op } from '../../core/model/op.js';
import { decodeText, type EolAndBom } from '../../core/text/textForm.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { asValue, type Value } from '../../crdt/value.js';
import { SpillBuffer } from '../../node/disk/spool.js';
import { encodeBlobRef } from '../../repo/blobs/api.js';
import { readConfigIfValid, settingOf } from '../../repo/config/api.js';
import type { OpSink } from '../../repo/draft.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { foldersFor } from '../../tree/commit/edit.js';
import { editBody } from '../../tree/commit/editBody.js';
import { privateBitOp } from '../../tree/commit/recordPrivacy.js';
import { registerWriteOp } from '../../tree/fields/fieldOps.js';
import { whyWriteIgnored } from '../../tree/fields/owned.js';
import { baseName, joinPath, parentPath } from '../../tree/paths/names.js';
import { isMedia, mediaEndings, sizeLimitOf } from '../../tree/scan/largeFiles.js';
import { wholeContentValue } from '../../tree/scan/readContent.js';
import { secretCheckOf } from '../../tree/scan/secretCheck.js';
import { classifyContent } from '../../tree/text/content.js';
import { newTextOps } from '../../tree/text/newText.js';
import { bodyText, fileContentOf } from '../../tree/text/readFile.js';
import { supportsFields } from '../../tree/text/renderFields.js';
import { currentBase, EMPTY_BASE } from '../../tree/text/renderFile.js';
import { firstTextOps } from '../../tree/text/textOps.js';
import type { Repository } from '../../app/workspace/repository.js';
import { attachmentLink, attachmentName, attachmentPath } from './attachmentPlace.js';
import { cardFileById, parseFileId } from './card.js';
import { commitIdOrNull } from './editCard.js';
import { isDeletedFile, reviveIfDeleted } from './queuedChanges.js';
import type { BoardSession } from './session.js';
import type { FileLimits, NewAttachment, SavedCard } from './types.js';
import { say } from '../../core/phrase.js';

/** A longer file becomes a blob even if it is a text, whose ops might not fit into one commit. */
const IN_MEMORY_BYTES_MAX = 256 * 1024;
const PIECE_BYTES = 1024 * 1024;

/** The limits that `wn commit` has for new files on the device that serves the board. */
export function fileLimitsOf({ host }: BoardSession): FileLimits {
  const { replica } = host.repository;
  // `wn config` may have changed a limit since the replica was opened.
  const config = readConfigIfValid(replica.ports.storage) ?? replica.config;
  const allFiles = settingOf(config, 'up.allFiles');
  return {
    mediaEndings: mediaEndings(),
    mediaBytesMax: sizeLimitOf(config, 'commit.newMediaBytesMax', allFiles),
    otherBytesMax: sizeLimitOf(config, 'commit.newFileBytesMax', allFiles),
  };
}

/**
 * Returns the commit that has added this file already, or null if the file can be sent. Throws the
 * refusals that don't depend on its content, as far as they are known while the note is deleted.
 */
export function checkAttachment(
  session: BoardSession,
  id: string,
  attachment: NewAttachment,
): Promise<string | null> {
  const { replica } = session.repository;
  return session.live.read(() => {
    if (replica.author.mayChange && isDeletedFile(replica, parseFileId(id))) {
      const earlier = session.receipts.find(attachment.key)?.commit ?? null;
      if (earlier === null) checkNameAndSize(session, attachment);
      return earlier;
    }
    const plan = planAttachment(session, id, attachment);
    return 'commit' in plan ? plan.commit : null;
  });
}

/**
 * Changes nothing in the workspace until all of `content` has arrived. Then it brings back a note
 * that was deleted meanwhile, as an edit does.
 */
export async function addAttachment(
  session: BoardSession,
  id: string,
  attachment: NewAttachment,
  content: AsyncIterable<Buffer>,
): Promise<Pick<SavedCard, 'commit' | 'wasDeleted'>> {
  const earlier = await checkAttachment(session, id, attachment);
  if (earlier !== null) return { commit: earlier };
  const received = new SpillBuffer();
  try {
    for await (const piece of content) {
      received.add(piece);
      if (received.size > attachment.size) break;
    }
    if (received.size !== attachment.size) {
      throw new WnError('invalid', 'the file didn’t arrive with the size that was announced', {
        safe: 'nothing was added',
        hint: 'add it again',
      });
    }
    const wasDeleted = await reviveIfDeleted(session, id);
    const commit = await session.live.commit(() =>
      session.repository.replica.blobs.pins.during(() =>
        commitAttachment(session, id, attachment, received),
      ),
    );
    return { commit, ...(wasDeleted && { wasDeleted }) };
  } finally {
    received.close();
  }
}

interface AttachmentPlan {
  readonly note: ViewEntry;
  readonly path: string;
  readonly link: string;
}

function planAttachment(
  session: BoardSession,
  id: string,
  attachment: NewAttachment,
): AttachmentPlan | { readonly commit: string } {
  const { repository } = session;
  const { replica, work } = repository;
  const receipt = session.receipts.find(attachment.key);
  if (receipt !== null) return { commit: receipt.commit };
  const note = cardFileById(repository, id);
  const name = attachmentName(attachment.name, attachment.key);
  checkTakesLinks(replica, note);
  checkNameAndSize(session, attachment);
  const path = attachmentPath(repository, note, name.file);
  refuseSecret(repository, path, attachment, () => []);
  if (replica.view.entry(path) !== null || work.dir.stat(path) !== null) {
    throw new WnError('exists', `${path} exists already`, {
      safe: 'nothing was added',
      hint: 'add the file again, which gives it another name',
    });
  }
  return { note, path, link: attachmentLink(note.path, path, name) };
}

function checkTakesLinks({ view, author }: Replica, { node, path }: ViewEntry): void {
  if (!author.may(['write'], [node])) {
    throw new WnError('denied', `this device may not change ${path}`, {
      safe: 'nothing was added',
      hint: 'ask a member for the right to change it',
    });
  }
  if (!supportsFields(path) || view.content(node).kind !== 'text') {
    throw new WnError('invalid', `${path} is no Markdown text, so it can’t link to a file`, {
      safe: 'nothing was added',
      hint: 'add the file to a note',
    });
  }
  const why = whyWriteIgnored(view.record(node).strong, [BODY_FIELD_PATH]);
  if (why !== null) {
    throw new WnError('conflict', `${path}: ${why}`, {
      safe: 'nothing was added',
      hint: 'add the file to another note',
    });
  }
}

function checkNameAndSize(session: BoardSession, { name: given, key, size }: NewAttachment): void {
  const limits = fileLimitsOf(session);
  const name = attachmentName(given, key).label;
  const [setting, bytesMax] = isMedia(name)
    ? ['commit.newMediaBytesMax', limits.mediaBytesMax]
    : ['commit.newFileBytesMax', limits.otherBytesMax];
  if (size > bytesMax) {
    throw new WnError('too_large', `${name} has ${size} bytes, and the limit is ${bytesMax}`, {
      safe: 'nothing was added',
      hint: say`to raise the limit, on the device that serves the board: ${elsewhere(wn('config', [setting, 'SIZE']))}`,
    });
  }
}

/** By the name that the user gave, since the stored name has a suffix. And before any chunk is stored. */
function refuseSecret(
  { own }: Repository,
  stored: string,
  { name }: NewAttachment,
  pieces: () => Iterable<Uint8Array>,
): void {
  const [check, path] = [secretCheckOf(own), joinPath(parentPath(stored), name)];
  const secret = check.inContent({ path, pieces });
  if (secret !== null) throw check.refusal([{ path, looksLike: secret.kind }]);
}

/** Plans again, because the note, the rights or a repeat of the request may have come meanwhile. */
async function commitAttachment(
  session: BoardSession,
  id: string,
  attachment: NewAttachment,
  received: SpillBuffer,
): Promise<string | null> {
  const { repository, context } = session;
  const { replica, work } = repository;
  const stored = await replica.transact(async () => {
    const plan = planAttachment(session, id, attachment);
    if ('commit' in plan) return plan;
    refuseSecret(repository, plan.path, attachment, () => piecesOf(received));
    return storeContent(repository, plan, received);
  }, context.lockTimeoutMs);
  if ('commit' in stored) return stored.commit;
  let earlier: string | null = null;
  const outcome = await session.receipts.committer(attachment.key).change(null, (draft) => {
    const plan = planAttachment(session, id, attachment);
    if ('commit' in plan) return void (earlier = plan.commit);
    const { note, path } = plan;
    const folder = foldersFor(work, draft, parentPath(path));
    const node = draft.create(folder, baseName(path), 'file');
    if (replica.view.attribute(note.node, ATTRIBUTE.private) === true)
      draft.add(privateBitOp(replica, node));
    for (const op of contentOps(repository, node, path, stored)) draft.add(op);
    addLink(repository, draft, plan);
  });
  return earlier ?? commitIdOrNull(outcome);
}

type StoredContent = DecodedText | { readonly whole: Value };
type DecodedText = { readonly text: string } & EolAndBom;

/** Needs the writer lock. A short text isn't stored here, but becomes ops, so that it can merge. */
async function storeContent(
  repository: Repository,
  { note, path }: AttachmentPlan,
  received: SpillBuffer,
): Promise<StoredContent> {
  const { replica } = repository;
  const { size } = received;
  const bytes = size > IN_MEMORY_BYTES_MAX ? null : received.read(0, size);
  const text = bytes && mergeableText(repository, note.node, path, bytes);
  if (text !== null) return text;
  const whole =
    bytes === null
      ? encodeBlobRef(await replica.blobs.store(piecesOf(received), size))
      : await wholeContentValue(replica, bytes, null);
  await replica.flush(null);
  return { whole: asValue(whole) };
}

/** `anyNode` stands in for the new file, which has no id yet. */
function mergeableText(
  { replica, work }: Repository,
  anyNode: NodeId,
  path: string,
  bytes: Uint8Array,
): DecodedText | null {
  const schema = work.schemaInForce();
  if (classifyContent(path, bytes, schema.mergeOf(path)) !== 'text') return null;
  const decoded = decodeText(bytes);
  return decoded.ok && newTextOps(replica, anyNode, path, decoded.text, schema) ? decoded : null;
}

function contentOps(
  { replica, work }: Repository,
  node: NodeId,
  path: string,
  content: StoredContent,
): readonly Op[] {
  const set = (attribute: number, value: Value): Op =>
    registerWriteOp(replica, node, [attribute], value, undefined);
  if ('whole' in content)
    return [set(ATTRIBUTE.body, content.whole), set(ATTRIBUTE.format, 'whole')];
  const { text, eol, bom } = content;
  return [
    ...(eol === EMPTY_BASE.form.eol ? [] : [set(ATTRIBUTE.eol, eol)]),
    ...(bom ? [set(ATTRIBUTE.bom, true)] : []),
    ...(newTextOps(replica, node, path, text, work.schemaInForce())?.ops ??
      firstTextOps(node, text)),
  ];
}

/** Makes the link the note's last paragraph. */
function addLink(
  { replica, work }: Repository,
  draft: OpSink,
  { note, link }: AttachmentPlan,
): void {
  const before = bodyText(note.path, fileContentOf(replica, note.node, note.path)?.text ?? '');
  const gap = before === '' || before.endsWith('\n\n') ? '' : before.endsWith('\n') ? '\n' : '\n\n';
  const edit = { entry: note, base: currentBase(replica, note.node), message: null };
  // This committer is synchronous.
  void editBody(
    work,
    { ...edit, body: `${before}${gap}${link}\n` },
    { change: (_, fill) => fill(draft) },
  );
}

function* piecesOf(received: SpillBuffer): Generator<Uint8Array> {
  for (let at = 0; at < received.size; at += PIECE_BYTES) yield received.read(at, PIECE_BYTES);
}
