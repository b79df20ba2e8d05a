/**
 * Texts that one program sends and another one compares. They are part of the protocol: if one is
 * reworded, the other program no longer knows the cause, and gives up where it would have gone on.
 */
import assert from 'node:assert/strict';
import { UNKNOWN_CALL_TEXT } from '../../src/app/runnerHost/calls.js';
import { DECIDE } from '../../src/tree/hold/heldFiles.js';
import { DISK_FAILED_TEXT } from '../../src/consensus/driver/rpcMessages.js';
import { refusedRecordsError } from '../../src/consensus/ledger/stagedAppend.js';
import { BAD_SIGNATURE, FORK_REFUSAL } from '../../src/repo/history/transfer.js';
import * as refusal from '../../src/sync/session/refusal.js';

describe('the error texts that peers compare', () => {
  for (const [actual, text] of [
    [refusal.DISK_HANGS_TEXT, 'its disk hangs'],
    [DISK_FAILED_TEXT, 'its disk has failed'],
    [refusal.TOO_MANY_SESSIONS_TEXT, 'too many sessions'],
    [refusal.NO_GREETING_TEXT, 'no greeting in time'],
    [refusal.noRoomThereText(false), 'its disk is full'],
    [refusal.noRoomThereText(true), 'the workspace has reached its quota there'],
    [refusal.INDEX_FAULT, 'its index was damaged'],
    [refusal.OF_STRONG_LOG, 'wn refused records of the strong log'],
    [refusal.ANCHOR_REMOVED_TEXT, 'this anchor was removed from the workspace, and takes no commits'],
    [refusal.NO_COMMON_VERSION_TEXT, 'no protocol version in common: '],
    [UNKNOWN_CALL_TEXT, 'a call that this version doesn’t know'],
    [DECIDE, 'decide in a copy that may write: wn conflicts '],
    [FORK_REFUSAL, 'it continues another history of its log than the one stored'],
    [BAD_SIGNATURE, 'its signature doesn’t match its content'],
  ])
    it(`include "${text}"`, () => assert.equal(actual, text));

  it('include the beginning of the error for refused records', () => {
    assert.ok(refusedRecordsError('why').message.startsWith(refusal.OF_STRONG_LOG));
  });
});
