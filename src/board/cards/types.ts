/**
 * The JSON types in which the board's server sends cards, notes, history, jobs and devices to the page. A file's
 * `id` never changes, so a rename doesn't break an open card. Times are in ISO 8601. All strings
 * are plain text, and the page must not treat them as HTML.
 */
import type { Json } from '../common/fields.js';
import type { ExcerptPart } from '../common/search.js';

export type { Json };

export interface Author {
  /** `did:key:…` */
  readonly device: string;
  /** Null for a device without a name; then show the end of `device`. */
  readonly name: string | null;
}

// The workspace

export interface WorkspaceInfo {
  readonly name: string;
  /** The device in whose name this browser makes its changes. */
  readonly you: Author;
  /** False in a browser that acts as the device on which the board runs. */
  readonly isGuest: boolean;
  /** The largest JSON body that the server reads. */
  readonly requestBytesMax: number;
  readonly rights: BoardPermissions;
  /** Fields of `wn.yaml`, in its order, each name once. */
  readonly fields: readonly FieldInfo[];
  /** The declared fields by which the board can group cards. `status` comes first. */
  readonly columns: readonly string[];
  readonly fileLimits: FileLimits;
}

/** The largest files that can be added to a note. The ending of a name decides which limit applies. */
export interface FileLimits {
  /** In lower case, without the dot. */
  readonly mediaEndings: readonly string[];
  readonly mediaBytesMax: number;
  readonly otherBytesMax: number;
}

export interface BoardPermissions {
  /** May change files, at least in some folder. */
  readonly write: boolean;
  /** May claim tasks. */
  readonly strong: boolean;
  /** May retry jobs. */
  readonly execute: boolean;
  /** May revoke some devices. */
  readonly admin: boolean;
  /** May add a device by pairing. */
  readonly pair: boolean;
}

export type FormFieldKind =
  | 'register'
  | 'set'
  | 'counter'
  | 'date'
  | 'refs'
  | 'number'
  | 'boolean'
  | 'string';

export interface FieldInfo {
  readonly name: string;
  readonly kind: FormFieldKind;
  /** The allowed values, in the order of `wn.yaml`. Null if any value is allowed. */
  readonly values: readonly Json[] | null;
  /** Present if its items must be tasks, as those of `blocked_by`. */
  readonly namesTasks?: true;
}

// Cards

/** The cards that match a query, in one column for each value of the field `by`. */
export interface Board {
  readonly by: string;
  /** In the order of `wn.yaml`, then other values in use. */
  readonly columns: readonly Column[];
  /** The fields that can make columns: declared ones, and owners and labels that are in use. */
  readonly groupings: readonly string[];
  /** The status of a new card, if the columns aren't statuses. */
  readonly firstStatus: Json;
  /** Why the filter is no query, if it looks like one and finds nothing. */
  readonly queryError?: string;
  /** Names a card with a value that the filter can't compare. */
  readonly queryWarning?: string;
  /** Present if the workspace has notes, but neither has nor declares cards. */
  readonly hasOnlyNotes?: true;
}

export interface Column {
  /** Null for cards without the field. */
  readonly value: Json;
  readonly cards: readonly CardSummary[];
}

export interface CardSummary extends LinkedFile {
  /** The field `title`, else the first heading, else the file's name. */
  readonly title: string;
  /** The front matter. In a column's cards, `title` is left out. */
  readonly fields: Readonly<Record<string, Json>>;
  /** Cards sort by this text: the field `board_order`, else the time of their creation. */
  readonly order: string;
  /** What its field `priority` means. Absent without a known one. */
  readonly urgency?: 'urgent' | 'high' | 'medium' | 'low';
  /** Present if its status means done. */
  readonly done?: true;
  /** Present if its front matter can't be read. */
  readonly broken?: true;
  /** The owner of the claim. Absent if nobody has claimed it. */
  readonly claimedBy?: Author;
  /** Present if it has unresolved conflicts. */
  readonly conflict?: true;
  /** Present if it waits for a task in `blocked_by` that isn't done. */
  readonly blocked?: true;
  /** The titles of those tasks. Absent if only its parent is blocked. */
  readonly waitsFor?: readonly string[];
  /** Absent if each item of fields such as `blocked_by` is the path of the file that it means. */
  readonly links?: readonly IndirectLink[];
}

/** An item such as a task's id, or the name that a file had before a rename. */
export interface IndirectLink {
  readonly field: string;
  readonly item: Json;
  /** Null if the item leads to no file. */
  readonly path: string | null;
}

export interface Card extends CardSummary {
  /** The page sends this with an edit, so that the server can merge it with later changes. */
  readonly version: string;
  /** The text below the front matter. Null for a file that isn't text. */
  readonly body: string | null;
  /** False for a note or another file that isn't on the board. */
  readonly isTask: boolean;
  /** False outside the folder to which this device's rights are limited. */
  readonly mayEdit: boolean;
  /** The mistake in its front matter, as `wn status` reports it. Without a `body`, why it has none. */
  readonly problem: string | null;
  /** What the form shows: the fields that `wn.yaml` declares for this file, then its others. */
  readonly form: readonly FieldInfo[];
  readonly claim: CardClaim | null;
  /** Newest first. */
  readonly history: readonly HistoryEntry[];
  /** The value of `after` for the rest of the history. Absent if there is no more. */
  readonly historyNext?: string;
  readonly conflicts: readonly CardConflict[];
}

export interface UndoableResult extends WithWarnings {
  /** The commit to undo. Null if nothing has changed, or the consensus group made the change. */
  readonly commit: string | null;
}

export interface WithWarnings {
  /** What the user must learn although the action has worked. Absent if there is nothing. */
  readonly warnings?: readonly string[];
}

export interface SavedCard extends Card, UndoableResult {
  /** Present if the file had been deleted, and the edit has brought it back. */
  readonly wasDeleted?: true;
}

export interface DeleteCardResult extends UndoableResult {
  /** Present if nothing was deleted yet, because no undo could bring the file back. */
  readonly needsConfirmation?: true;
}

/** An edit of the card as it was at `version`, which may be an encoded `EditVersion`. */
export type CardEdit = {
  /** An idempotency key: a retry with the same key changes nothing more. */
  readonly once?: string;
} & (
  | {
      readonly version: string;
      /** New values. Null removes the field. */
      readonly set: Readonly<Record<string, Json>>;
    }
  | { readonly version: string; readonly body: string }
);

export interface NewCard {
  readonly title: string;
  /** Default: the folder in which most cards are. */
  readonly folder?: string;
  /** True to name the file exactly after the title. */
  readonly isNote?: boolean;
  /** An idempotency key: a retry with the same key returns the card of the first request. */
  readonly once?: string;
  readonly set?: Readonly<Record<string, Json>>;
}

// Notes

/** A file that is added to a note. These are the request's query; its body has the bytes. */
export interface NewAttachment {
  /** As the browser gives it. */
  readonly name: string;
  /** Random, and the same for each retry. */
  readonly key: string;
  readonly size: number;
}

export interface FolderItem {
  readonly id: string;
  readonly name: string;
  readonly type: 'file' | 'folder' | 'symlink';
}

export interface LinkedFile {
  readonly id: string;
  readonly path: string;
}

export interface NoteSearch {
  /** The best matches first. */
  readonly hits: readonly NoteSearchHit[];
  /** Also counts those that `hits` leaves out. */
  readonly total: number;
}

export interface NoteSearchHit extends LinkedFile {
  readonly title: string;
  /** The words around the first match. */
  readonly excerpt: readonly ExcerptPart[];
}

// History

export interface HistoryPage {
  /** Newest first. */
  readonly entries: readonly HistoryEntry[];
  /** The value of `after` for the next page. Null on the last one. */
  readonly next: string | null;
}

/** One change, or one run of autosaves. */
export interface HistoryEntry {
  readonly commit: string;
  readonly by: Author;
  readonly time: string;
  readonly message: string | null;
  /** The first few files that it changed. In a card's history, only that card. */
  readonly changed: readonly ChangedFile[];
  /** The number of files that it changed. Null if it is too large to count them for a list. */
  readonly files: number | null;
  /** What happened, if no file changed, such as `joined`. */
  readonly event: string | null;
  /** False for changes of the consensus group. In a card's history, also for changes of several files. */
  readonly undoable: boolean;
}

export interface ChangedFile {
  readonly id: string;
  readonly title: string;
  /** False for a folder or a deleted file. */
  readonly isThere: boolean;
  readonly phrases: readonly ChangePhrase[];
  /** True if its text has changed, so that there are `TextDifferences` to show. */
  readonly hasDifferences: boolean;
}

/**
 * The words around a file's title: “set the priority” “of” TITLE “to high”, or “moved” TITLE “to
 * done”. Where the file is clear, the page leaves out preposition and title, or writes “it”.
 */
export interface ChangePhrase {
  readonly verb: string;
  readonly preposition: string;
  readonly rest: string;
}

export interface TextDifferences {
  /** Each has lines that begin with `+`, `-` or a space. */
  readonly hunks: readonly (readonly string[])[];
  /** For each line of `hunks`: its text, in parts that are unchanged and changed in turns. */
  readonly words: readonly (readonly (readonly string[])[])[];
  /** True if there are more. */
  readonly isCut: boolean;
}

export interface EarlierVersion {
  readonly fields: readonly { readonly name: string; readonly value: Json }[];
  /** The text below the front matter. Null if the file was deleted, or wasn't text. */
  readonly body: string | null;
}

/** Neighbouring lines of one author. `commit` last changed the first of them. */
export interface AuthoredPassage extends Pick<HistoryEntry, 'commit' | 'by' | 'time'> {
  readonly lines: readonly string[];
}

export interface UndoChangeResult extends UndoableResult {
  /** The parts that weren't undone, each with its reason: `a.md: changed since`. */
  readonly notUndone: readonly string[];
  /** The new paths of files that came back while their names were taken. */
  readonly renamed?: readonly string[];
  /** Present if nothing was undone yet. Ask the user, then send this number as `files`. */
  readonly filesToConfirm?: number;
}

export interface UndoResult extends UndoChangeResult {
  /** Null if the file is gone, because the undone commit had made it. */
  readonly card: Card | null;
}

// Conflicts

export interface CardConflict {
  /** Names the conflict in a `ResolveConflictRequest`. */
  readonly key: string;
  readonly kind:
    | 'field'
    | 'type'
    | 'body'
    | 'text'
    | 'delete'
    | 'name'
    | 'move'
    | 'late'
    | 'edit'
    | 'replace';
  /** Such as `status`, `line 12` or `name`. For late work, the path of the claimed file. */
  readonly about: string;
  /** The two conflicting versions. The card currently shows the first. */
  readonly sides: readonly CardConflictSide[];
  /** For late work: the number of files that it changed. */
  readonly files?: number;
  /** True for a lost race, where a choice commits nothing. */
  readonly isRace?: true;
  /** True for new texts with one name, which can become one file. */
  readonly canJoin?: true;
}

export interface ConflictList {
  readonly items: readonly ListedConflict[];
  /** Also counts those that `items` leaves out. */
  readonly total: number;
}

export interface ListedConflict extends LinkedFile {
  /** False for a folder or a deleted file. */
  readonly isThere: boolean;
  readonly conflict: CardConflict;
}

export interface CardConflictSide {
  /** The value that the page sends to resolve the conflict in favour of this side. */
  readonly keep: 'mine' | 'theirs';
  /** A field's value, a piece of text, a path, or `deleted`. Null for none. */
  readonly value: Json;
  readonly by: Author | null;
  readonly time: string | null;
}

export interface ResolveConflictRequest {
  readonly key: string;
  readonly keep: CardConflictSide['keep'] | 'both' | 'join';
}

// Work

export interface ClaimsAndJobs {
  readonly claims: readonly CardClaim[];
  /** Newest first. */
  readonly jobs: readonly JobSummary[];
  /** Each with its last result, and what its next run waits for. */
  readonly triggers: readonly { readonly name: string; readonly text: string }[];
}

export interface CardClaim extends Pick<CardSummary, 'id' | 'path' | 'title'> {
  readonly by: Author;
  /** True if this browser's device holds the claim, and so can release it. */
  readonly yours: boolean;
  /** When it ends, unless the owner renews it. */
  readonly until: string;
}

export interface JobSummary {
  /** Identifies the job in URLs and commands. */
  readonly name: string;
  readonly state:
    | 'queued'
    | 'running'
    | 'waiting'
    | 'cancelling'
    | 'succeeded'
    | 'failed'
    | 'cancelled'
    | 'quarantined';
  /** What the job waits for, or why no worker will run it. */
  readonly waits: string | null;
  readonly command: readonly string[];
  readonly attempt: number;
  /** The question that the job waits on, or null. The answer may be `yes`, `no` or any text. */
  readonly question: string | null;
  /** The name of the job that submitted this one. Null if there is none, or it was deleted. */
  readonly parent: string | null;
  readonly submitted: string;
  /** The start of the last attempt. Null while the job is queued, or if it never ran. */
  readonly started: string | null;
  /** Null until the job has ended. */
  readonly finished: string | null;
}

export interface JobOutputPart {
  readonly attempt: number;
  /** The output from character `from` on. */
  readonly text: string;
  /** The offset to send as `from` in the next request. Each attempt starts at 0. */
  readonly next: number;
}

export interface JobStepSummary {
  readonly step: number;
  /** Such as `run` or `ask`. */
  readonly call: string;
  readonly args: string;
  /** Null while the step has no outcome. */
  readonly ms: number | null;
  /** The result, or the error's message. */
  readonly result: string;
  readonly failed: boolean;
}

// People

export interface DevicesAndInvitations {
  /** This browser's device first. */
  readonly devices: readonly Device[];
  /** Invitations that nobody has used yet. */
  readonly pending: readonly Invitation[];
  /** Whether `wn up` syncs this copy. Only then do devices have a `connection`. */
  readonly up: 'off' | 'running' | 'stopped';
  /** One line for each remote, as in `wn status`. */
  readonly remotes: readonly string[];
  readonly pairing: PairingStatus | null;
}

/** `own` is for another device of the same person, as `wn pair` without flags. */
export type PairingRights = 'own' | 'write' | 'read';

export interface PairingStatus {
  readonly state: 'waiting' | 'sending' | 'joined' | 'failed';
  readonly words: string;
  /** What to type on the other device. */
  readonly command: string;
  readonly expires: string;
  /** True if only a device in the local network can find this one. */
  readonly isLocalOnly: boolean;
  readonly deviceName: string | null;
  /** The last wrong try, or why the pairing failed. */
  readonly remark: string | null;
}

/** What `wn status` knows of another device. */
export interface DeviceConnection {
  readonly connected: boolean;
  /** Present if it isn't connected, but in the local network. */
  readonly nearby?: true;
  /** Present if the device is a remote. */
  readonly remote?: string;
  /** Present if it isn't connected, and changes go through this remote. */
  readonly through?: string;
  readonly way: string | null;
  readonly rttMs: number | null;
  /** The commits that it lacked when it was last seen. Null if it never was. */
  readonly behind: number | null;
  /** Its commits that this copy lacks. */
  readonly ahead: number | null;
  readonly lastSeenAt: string | null;
  readonly error: string | null;
}

/** What a revocation would end and what it would leave, in lines for people. */
export interface RevocationNotes {
  readonly notes: readonly string[];
}

export interface Invitation {
  /** The ID for POST /api/people/ID/revoke, which revokes invitations as well as devices. */
  readonly id: string;
  /** Such as `Can read everything and change files in tasks/`. */
  readonly right: string;
  readonly invitedBy: Author | null;
  /** Null for an invitation without an end. */
  readonly until: string | null;
  readonly revocable: boolean;
}

export interface Device extends Author {
  readonly you: boolean;
  /** Its rights as a sentence. Null if it never had a right. */
  readonly right: string | null;
  /** When its rights end. Null if they don't, or have already. */
  readonly until: string | null;
  readonly connection: DeviceConnection | null;
  /** False if its rights have ended. */
  readonly valid: boolean;
  readonly invitedBy: Author | null;
  readonly lastWrite: string | null;
  /** True if you may revoke it. */
  readonly revocable: boolean;
}

// Trouble

export interface Trouble {
  readonly items: readonly TroubleItem[];
  /** Also counts those that `items` leaves out. */
  readonly total: number;
  /** The number of open conflicts. */
  readonly conflicts: number;
  /** Empty for a guest, because they concern the folder of the device that runs the board. */
  readonly questions: readonly FolderQuestion[];
}

/** A held change, a file that was left out, a save that lacked received changes, or hidden text. */
export interface FolderQuestion {
  readonly key: string;
  readonly title: string;
  readonly parts: readonly { readonly text: string; readonly quote?: string }[];
  /** The labels of the buttons, by the answer that each sends. */
  readonly choices: { readonly keep?: string; readonly other?: string };
}

export interface TroubleItem {
  readonly text: string;
  /** The id of the card on which the user can solve it. */
  readonly card?: string;
}

// Events

/** A server-sent event that tells the page which data to load again. */
export type BoardEvent =
  /** Files that were changed, added or deleted. */
  | { readonly cards: readonly string[] }
  /** A claim or a job changed. */
  | { readonly work: true }
  | { readonly people: true }
  | { readonly trouble: true }
  /** Something that a user should read, such as an edit that the server can't commit. */
  | { readonly notice: { readonly message: string; readonly hint?: string } };

/** The most recently deleted files, and the number of all. */
export interface DeletedFileList {
  readonly files: readonly (LinkedFile & { readonly deletedAt: string })[];
  readonly total: number;
}
