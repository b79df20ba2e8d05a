/**
 * The JSON that the board's page and its server exchange. `id` names a file for good, so a rename
 * doesn't break an open card. Times are in ISO 8601. Every text is plain text: show it as such.
 * The routes below `cards/ID` work for any file.
 *
 * | request, below api/           | body                   | response               |
 * | ----------------------------- | ---------------------- | ---------------------- |
 * | GET workspace                 |                        | WorkspaceInfo          |
 * | GET cards?by=…&query=…        |                        | Board                  |
 * | POST cards                    | NewCard                | SavedCard              |
 * | GET cards/ID                  |                        | Card                   |
 * | POST cards/ID                 | CardEdit               | SavedCard              |
 * | GET cards/ID/authors          |                        | AuthoredPassage[]      |
 * | GET cards/ID/changes?after=…  |                        | HistoryPage            |
 * | GET cards/ID/versions/COMMIT  |                        | EarlierVersion         |
 * | POST cards/ID/undo            | {commit}               | UndoResult             |
 * | POST cards/ID/delete          | {confirmed?}           | DeleteCardResult       |
 * | POST cards/ID/files?…         | the file’s bytes       | SavedCard              |
 * | GET cards/ID/files?…          |                        | UndoableResult         |
 * | POST cards/ID/links           | {targets}              | (LinkedFile or null)[] |
 * | POST cards/ID/conflicts       | ResolveConflictRequest | SavedCard              |
 * | POST cards/ID/claim, release  | {}                     | Card & WithWarnings    |
 * | GET files/ID                  |                        | the file’s bytes       |
 * | GET folder?path=…             |                        | FolderItem[]           |
 * | GET search?words=…            |                        | NoteSearch             |
 * | POST copy/index               | CopyIndexRequest       | CopyIndex              |
 * | POST copy/files               | {ids}                  | CopiedFiles            |
 * | GET changes?after=…           |                        | HistoryPage            |
 * | GET changes/COMMIT/files/ID   |                        | TextDifferences        |
 * | POST changes/COMMIT/undo      | {files?}               | UndoChangeResult       |
 * | GET deleted                   |                        | DeletedFileList        |
 * | POST deleted/ID/restore       | {}                     | LinkedFile             |
 * | GET conflicts                 |                        | ConflictList           |
 * | POST conflicts/ID             | ResolveConflictRequest | UndoableResult         |
 * | GET work                      |                        | ClaimsAndJobs          |
 * | GET jobs/NAME/log?from=…      |                        | JobOutputPart          |
 * | GET jobs/NAME/steps           |                        | JobStepSummary[]       |
 * | POST jobs/NAME/answer         | {answer}               | ClaimsAndJobs          |
 * | POST jobs/NAME/cancel, retry  | {}                     | ClaimsAndJobs          |
 * | GET people                    |                        | DevicesAndInvitations  |
 * | POST people/ID/revoke-preview | {}                     | RevocationNotes        |
 * | POST people/ID/revoke         | {}                     | DevicesAndInvitations  |
 * | POST pairing                  | {rights}               | DevicesAndInvitations  |
 * | POST pairing/cancel           | {}                     | DevicesAndInvitations  |
 * | GET trouble                   |                        | Trouble                |
 * | POST questions/KEY            | {answer}               | Trouble                |
 * | POST sign-out                 | {}                     | {}                     |
 * | GET events (WebSocket or SSE) |                        | BoardEvent             |
 *
 * The query of `cards/ID/files` is a `NewAttachment`. Its GET refuses what the POST would, and names
 * the commit if the file was added already.
 *
 * A failure has a status of 4xx or 5xx and an `ErrorResponse` as its body. Status 401 means that this
 * browser isn't signed in, or no longer: `wn board` prints a new address.
 */

export type * from './cards/copyTypes.js';
export type * from './cards/types.js';

export interface ErrorResponse {
  readonly error: {
    /** As in `wn --json`: `conflict`, `denied`, `invalid`, `not_found`, … */
    readonly code: string;
    readonly message: string;
    readonly hint?: string;
  };
}
