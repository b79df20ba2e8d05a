/** The wording of a remote's lack of room. The record of a failed sync has only that text. */

export const NO_ROOM = 'has no room for';

/** Each begins the advice that follows such a message. */
export const ROOM_CURES = {
  disk: 'free space there and sync again',
  quota: 'have the quota raised and sync again',
  unknown: 'make room there and sync again',
} as const;

export function saysNoRoom(failure: { readonly message: string } | null): boolean {
  return failure?.message.includes(NO_ROOM) === true;
}

/** Divides a text into the lack of room and the ways out. Null for a text about anything else. */
export function splitNoRoom(
  text: string,
): { readonly message: string; readonly repair: string } | null {
  const at = Math.max(...Object.values(ROOM_CURES).map((cure) => text.indexOf(`; ${cure}`)));
  return at < 0 ? null : { message: text.slice(0, at), repair: text.slice(at + 2) };
}
