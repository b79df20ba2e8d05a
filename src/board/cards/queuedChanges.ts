/** Saves changes that may have waited in a browser for days, and that may arrive more than once. */
import { showId, type NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { NEW_CARD_PREFIX } from '../common/editVersion.js';
import { fileIsGone, parseFileId } from './card.js';
import { reviveFile } from './deleted.js';
import { createCard, editCard, type CreatedCard } from './editCard.js';
import type { BoardSession } from './session.js';
import type { CardEdit, NewCard } from './types.js';

export async function createCardOnce(session: BoardSession, card: NewCard): Promise<CreatedCard> {
  const { live, repository, catalog, receipts } = session;
  const files = await catalog.current();
  return live.commit(async () => {
    const receipt = receipts.find(card.once);
    if (receipt === null) return createCard(repository, card, files, receipts.committer(card.once));
    return { id: showId(receipt.node), commit: receipt.commit };
  });
}

/** An edit with a key brings back a file that was deleted meanwhile, as an edit on any device does. */
export async function editCardOnce(
  session: BoardSession,
  id: string,
  edit: CardEdit,
): Promise<{ readonly commit: string | null; readonly wasDeleted?: true }> {
  if (edit.once === undefined) return { commit: await editCard(session, id, edit) };
  const { live, receipts } = session;
  const receipt = await live.read(() => receipts.find(edit.once));
  if (receipt !== null) return { commit: receipt.commit };
  const wasDeleted = await reviveIfDeleted(session, id);
  const commit = await editCard(session, id, edit);
  return { commit, ...(wasDeleted && { wasDeleted }) };
}

/** False for a file that was purged, which nothing may bring back. */
export function isDeletedFile({ view, purges }: Replica, node: NodeId): boolean {
  return (
    view.entryOf(node) === null && view.typeOf(node) === 'file' && !purges.scope.nodes.has(node)
  );
}

/**
 * The server's commit follows the delete, so an offline edit wouldn't beat it as a concurrent one does.
 * Returns true if the file was deleted. Throws `not_found` if it was purged.
 */
export async function reviveIfDeleted(session: BoardSession, id: string): Promise<boolean> {
  const { replica } = session.repository;
  const node = parseFileId(id);
  const isThere = (): boolean => replica.view.entryOf(node) !== null;
  if (await session.live.read(isThere)) return false;
  return session.commitRevival(async () => {
    if (isThere()) return false;
    if (!isDeletedFile(replica, node)) throw fileIsGone();
    await reviveFile(session.repository, node);
    return true;
  });
}

/** Gives the real id of a card that a page knows only by the key of its creation. */
export async function resolveCardId({ live, receipts }: BoardSession, id: string): Promise<string> {
  if (!id.startsWith(NEW_CARD_PREFIX)) return id;
  const receipt = await live.read(() => receipts.find(id.slice(NEW_CARD_PREFIX.length)));
  if (receipt === null) throw fileIsGone();
  return showId(receipt.node);
}
