/**
 * Errors for sessions that end early, for the caller and for the peer. `details.refusal` has the
 * kind. The exit code is 12 for a denial, 130 for an interruption and 15 otherwise.
 */
import {
  hasReason,
  isDamagedIndexError,
  WnError,
  safeAndNext,
  type ErrorCode,
} from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { SYNC_VERSIONS, type MessageOf, type RefusalCode } from './frames.js';

export const RESUME_HINT = safeAndNext(
  'wn keeps what has arrived',
  'to continue, run the command again',
);

const UPDATE_HINT = say`update wn on the side that has the older one (see ${wn('help', ['update'])})`;

export const REPAIRING_TEXT = 'a device was restored or cloned, so the sync begins again';

const MEND = safeAndNext(
  'wn keeps what has arrived',
  'fix this on the other side, then run the command again',
);

const TICKET = say`ask a member for a ticket (${elsewhere(wn('invite'))}) and use it here (${wn('join', ['TICKET'])}), or send that member the line that ${wn('request')} prints`;

const CODE: Partial<Record<RefusalCode, ErrorCode>> = {
  denied: 'denied',
  interrupted: 'interrupted',
};

/** Creates the error for a session that this side ends. */
export function refusalError(kind: RefusalCode, message: string, hint?: UserText): WnError {
  return new WnError(CODE[kind] ?? 'unreachable', message, { details: { refusal: kind }, hint });
}

const PEER_TOO_OLD = 'peer_too_old';
/** The peer prints this after "the other side ended the session", and adds a hint of its own. */
const TOO_OLD_TEXT_FOR_PEER = 'your wn is too old, so update it on your machine; your data is safe';
/** Every release refuses with these words, followed by its versions of the protocol. */
export const NO_COMMON_VERSION_TEXT = 'no protocol version in common: ';

/** For a peer that lacks the oldest protocol of this program, or the mode of a call. */
export function peerTooOldError(
  peer = 'the other side',
  next: UserText = say`update wn there (see ${wn('help', ['update'])})`,
): WnError {
  return new WnError('unreachable', `${peer} runs a wn that is too old for this version`, {
    safe: 'the data on both sides is safe',
    hint: next,
    details: { refusal: 'version', reason: PEER_TOO_OLD },
  });
}

export function isPeerTooOld(error: unknown): boolean {
  return error instanceof WnError && error.details['reason'] === PEER_TOO_OLD;
}

export function noCommonVersionError(ours: readonly number[], theirs: readonly number[]): WnError {
  if (Math.max(...theirs) < Math.min(...ours)) return peerTooOldError();
  return refusalError('version', `${NO_COMMON_VERSION_TEXT}${ours.join(', ')} here`, UPDATE_HINT);
}

/** Creates the error for a greeting that the peer has answered with ERROR. */
export function refusedGreetingError({ code, text }: MessageOf<'error'>): WnError {
  // A peer that doesn't know the greeting's mode takes it for a malformed message.
  if (code === 'protocol') return peerTooOldError();
  const theirs = text.startsWith(NO_COMMON_VERSION_TEXT) ? text.match(/\d+/g) : null;
  const isOlder = theirs?.every((version) => Number(version) < Math.min(...SYNC_VERSIONS));
  return isOlder === true ? peerTooOldError() : refusedByPeerError(code, text);
}

/** The ERROR message for a refusal made here. Its code is `protocol` for a malformed frame. */
export function errorMessageOf(error: WnError): MessageOf<'error'> {
  const { refusal = 'protocol' } = error.details;
  const text = isPeerTooOld(error) ? TOO_OLD_TEXT_FOR_PEER : error.message;
  return { type: 'error', code: refusal as RefusalCode, text };
}

/** What an anchor tells all callers while its writes don't end. */
export const DISK_HANGS_TEXT = 'its disk hangs';

/** What an anchor tells a caller for whose session it has no room. */
export const TOO_MANY_SESSIONS_TEXT = 'too many sessions';

/** What an anchor tells a caller who brings commits after `wn anchors remove`. */
export const ANCHOR_REMOVED_TEXT =
  'this anchor was removed from the workspace, and takes no commits';

export function noRoomThereText(isQuota: boolean): string {
  return isQuota ? 'the workspace has reached its quota there' : 'its disk is full';
}

/** For failures that the protocol gives no code: the peer sends only its text. Nothing else reads it. */
function peerSays(error: unknown, text: string): boolean {
  return error instanceof WnError && error.message.includes(text);
}

/** Null unless the peer has ended the session because it had no room for what this side sent. */
export function whyNoRoomThere(error: unknown): 'quota' | 'disk' | null {
  if (peerSays(error, noRoomThereText(true))) return 'quota';
  return peerSays(error, noRoomThereText(false)) ? 'disk' : null;
}

export function isNoRoomThere(error: unknown): error is WnError {
  return whyNoRoomThere(error) !== null;
}

/** The first of these texts that the peer has given as its reason. */
export function peerReasonAmong(error: WnError, texts: readonly string[]): string | undefined {
  return texts.find((text) => peerSays(error, text));
}

/** Messages for the store errors whose cause the peer may learn. Others get a generic text. */
const STORE_FAULTS: Partial<Record<ErrorCode, string>> = {
  disk_full: noRoomThereText(false),
  read_only: 'its disk is read-only',
  unsafe_mode: 'its folder .wn belongs to another account, or is open to others',
  unreadable: 'its store failed; check the owner and the permissions of the files in .wn there',
  busy: 'another program is writing there',
};

export const INDEX_FAULT = 'its index was damaged';

/** Returns the error to send when this side's store has failed. */
export function storeFailedError(error: WnError): WnError {
  if (error.message === ANCHOR_REMOVED_TEXT) return error;
  if (isDamagedIndexError(error)) return refusalError('failed', INDEX_FAULT);
  if (hasReason(error, 'quota')) return refusalError('failed', noRoomThereText(true));
  return refusalError('failed', STORE_FAULTS[error.code] ?? 'its store failed');
}

/** True if the other side has met a damaged index. It rebuilds the index for the next session. */
export function isRemoteIndexDamage(error: WnError): boolean {
  return isDamagedIndexError(error.cause) || peerSays(error, INDEX_FAULT);
}

/**
 * Returns an error that is safe to send: details about the peer's messages, but none about this
 * machine.
 */
export function withoutLocalDetails(error: WnError): WnError {
  const aboutPeer = error.code === 'invalid' || error.details['refusal'] !== undefined;
  return aboutPeer ? error : storeFailedError(error);
}

/**
 * What to do after a refusal by the peer. The default is to sync again, which resumes the transfer.
 */
const HINTS: Partial<Record<RefusalCode, UserText>> = {
  denied: TICKET,
  failed: MEND,
  version: UPDATE_HINT,
};

export const NO_GREETING_TEXT = 'no greeting in time';

/** The start of the peer's text when it refuses strong log records, which has no own code. */
export const OF_STRONG_LOG = 'wn refused records of the strong log';

const FORKED = say`if a voter was rolled back, the decisions have forked: update wn on the other side, then run ${wn('sync')}, which names the repair`;

const FIND_ANCHORS = say`to learn the present anchors: ${wn('pull')}; if there are none, ask a member for another address: ${wn('remote add', ['NAME', 'ADDRESS'])}`;

/** Creates the error for a session that the peer ended, with the peer's text. */
export function refusedByPeerError(kind: RefusalCode, text: string): WnError {
  const usual = text === ANCHOR_REMOVED_TEXT ? FIND_ANCHORS : (HINTS[kind] ?? RESUME_HINT);
  const hint = text.startsWith(OF_STRONG_LOG) ? FORKED : usual;
  return new WnError(
    kind === 'denied' ? 'denied' : 'unreachable',
    `the other side ended the session: ${text}`,
    {
      details: {
        refusal: kind,
        ...(text === TOO_MANY_SESSIONS_TEXT && { overloaded: true }),
        // A caller sends its greeting at once, so one of the two machines was too busy.
        ...(text === NO_GREETING_TEXT && { brokenLogin: true }),
      },
      hint,
    },
  );
}

export function isAnchorRemovedError(error: WnError | null): error is WnError {
  return isPeerFailure(error) && error!.message.endsWith(ANCHOR_REMOVED_TEXT);
}

/** True if the peer has said that it failed. That explains more than the end of its connection. */
export function isPeerFailure(error: unknown): boolean {
  return error instanceof WnError && error.details['refusal'] === 'failed';
}

/** Creates the error for a connection that was lost during the session. */
export function connectionLostError(why: string | null): WnError {
  const cause = why === null ? '' : `: ${why}`;
  return new WnError('unreachable', `the connection ended too early${cause}`, {
    hint: RESUME_HINT,
    details: { reason: 'cut_short' },
  });
}
