/** Each check of a signature, MAC, key or hash of data that somebody else may have made. */
import type { ChecksByTest } from './checks.js';

export const SIGNATURES: ChecksByTest = {
  'core/crypto': [
    ['core/model/crypto.ts', 'crypto.verify(null, tagged, verifyingKey(signer), signature)'],
  ],
  'world/group/voidDecisions: reader': [
    ['app/group/void/voidState.ts', 'isProvenVoidNumber(replica, ledger, note)'],
  ],
  'caps/recoveryProof': [
    ['caps/recoveryProof.ts', 'isSignedByIssuer(proof)'],
    ['caps/recoveryProof.ts', 'cap.iss === recoveryKey'],
    ['caps/recoveryProof.ts', 'cap.aud === device'],
  ],
  'sync/reports': [['sync/reports/store.ts', 'isSignedByServer(ws, report)']],
  'core/cpace': [['core/model/cpace.ts', 'timingSafeEqual(tag, tagOf(theirs))']],
  'node/secureSsh: who may come': [
    ['node/ssh/secureSsh.ts', 'verify(device, context.blob, context.signature)'],
    ['node/ssh/secureSsh.ts', 'return !wrong', 'return true'],
  ],
  'node/serverKeys': [
    ['node/ssh/ssh2Client.ts', "verdict === 'known'"],
    ['node/ssh/knownHosts.ts', 'each.key.equals(key)'],
    ['node/net/tls.ts', '!isVerified &&', 'true &&'],
    ['node/net/tls.ts', 'isPinned(key, pin))', 'true)'],
  ],
  'node/knownHosts': [['node/ssh/knownHosts.ts', 'timingSafeEqual(actual, expected)']],
  'node/loopback: a channel on loopback': [
    ['node/net/loopback.ts', 'timingSafeEqual(await read(PROOF_BYTES), proof(LISTENER))'],
    ['node/net/loopback.ts', 'timingSafeEqual(await read(PROOF_BYTES), proof(CALLER))'],
  ],
  'node/gitPack': [
    ['node/storage/git/gitPack.ts', 'hashOf(pack, end).equals(pack.read(end, ID_BYTES))'],
  ],
  'node/hostLauncher: whole program': [
    ['node/ssh/uploadScript.ts', '!== given.sha256', '=== null'],
  ],
  'standalone/unpack': [['standalone/unpack.ts', '!== sha256', '=== null']],
  'caps/attenuate: signature|small order': [
    ['core/model/crypto.ts', 'isUsableKey(signer)'],
    ['caps/attenuate.ts', 'verify(cap.iss, fromHex(id), sig)'],
  ],
  'caps/ticket: good checksum': [['caps/ticket.ts', 'isSignedByIssuer(link)']],
  'caps/links': [['caps/links.ts', 'isSignedByIssuer(link)']],
  'consensus/strong/certificate': [
    ['consensus/strong/certificate.ts', /verify\(findVoter.*sig\)/],
    ['consensus/ledger/tally.ts', 'verify(voter.device, signed, vote.sig)'],
  ],
  'consensus/strong/fresh': [['consensus/strong/fresh.ts', /verify\(findVoter.*sig\)/]],
  'consensus/strong/request': [['consensus/strong/request.ts', /verify\(author, .*sig\)/]],
  'consensus/strong/recovery': [
    ['consensus/strong/recovery.ts', 'verify(by, signedHash(place, recovery), recovery.sig)'],
    ['consensus/ledger/succession.ts', /isAuthorizedRecovery\(group, .*recovery\)/],
    ['consensus/receipts/receipt.ts', 'isAuthorizedRecovery(group, place, recovery)'],
  ],
  'consensus/strong/roster: false signature': [
    ['consensus/strong/rosterRequest.ts', 'verify(request.author, fromHex(id), sig)'],
    ['caps/roster/rules.ts', 'isSignedByIssuer(signed)'],
  ],
  'consensus/strong/receipt: are refused with': [
    [
      'consensus/receipts/receipt.ts',
      'whyInvalidCertificate(group, configuration, certificate)',
      'null',
    ],
    ['consensus/receipts/receipt.ts', /isIncluded\(hash, .*root\)/],
    ['consensus/receipts/receipt.ts', 'equalBytes(entryHash(of, entry, proof.prev), leaf.entry)'],
    ['consensus/receipts/receipt.ts', 'equalBytes(outcomeHash(proof.outcome), leaf.outcome)'],
  ],
  'consensus/strong/ledger: certificate|forged': [
    ['consensus/ledger/stagedAppend.ts', /whyInvalidCertificate\(.*\)/, 'null'],
    ['consensus/ledger/stagedAppend.ts', 'equalBytes(rootOf(state.tree), root)'],
    ['consensus/ledger/ledger.ts', 'whyInvalidCertificate(group, theirs, certificate)', 'null'],
  ],
  'consensus/strong/storage': [
    ['consensus/strong/deviceProof.ts', 'verify(device, hash, sig)'],
    ['consensus/strong/move.ts', 'isSignedByDevice(move.by, signedHash(group.ws, index, move))'],
    ['consensus/ledger/stagedAppend.ts', 'isWitnessed(group, witness, { index, leaf })'],
    ['consensus/receipts/receipt.ts', 'isAuthorizedMove(group, entry.index, move)'],
    ['consensus/purge/orderReceipt.ts', '!verdict.ok', 'false'],
    ['consensus/purge/orderReceipt.ts', '!isSigned', 'false'],
  ],
  'consensus/driver/voteSigner': [
    ['consensus/driver/voteSigner.ts', /whyInvalidCertificate\(.*\)/, 'null'],
    ['consensus/driver/voteSigner.ts', 'agrees(evaluated, certificate)'],
  ],
  'group/majorities': [['app/workspace/ledgerSync.ts', /whyInvalidCertificate\(.*\)/, 'null']],
  'repo/signatures': [
    ['core/model/commit.ts', 'verify(commit.header.dev, fromHex(commit.id), commit.sig)'],
    ['repo/runs.ts', 'verifyCommit(commit)'],
    ['repo/runs.ts', 'each : unsigned(each)', 'each : each'],
    ['repo/forks/rival.ts', 'commits.slice(index).some(verifyCommit)'],
    ['repo/moveBranch.ts', 'verifyCommit({ ...history.commit(end), sig })'],
    ['repo/damage/cutLogs.ts', 'verifyCommit(commit)'],
    ['repo/upkeep/checkAndRepair.ts', 'verifyCommit(commit)'],
    ['repo/upkeep/healSegments.ts', 'verifyCommit(commit))', 'true)'],
    ['repo/upkeep/healSegments.ts', 'verifyCommit(commit) ?', 'true ?'],
    ['repo/badSignatures.ts', 'verifyCommit(signed)'],
    ['repo/badSignatures.ts', '!replica.tables.has(UNPROVEN)'],
    ['repo/rights/authority.ts', 'isSignedByIssuer(carried)'],
    ['repo/blobs/chunkStore.ts', /(?<=form !== null : )hashHex.* === hash/],
    ['repo/blobs/transfer.ts', /hashHex.* !== hash/, 'false'],
  ],
  'repo/chains: true checksum': [
    ['repo/blobs/chunkStore.ts', /(?<=bytes !== null && )hashHex.* === hash/],
  ],
  'tree/largeFiles: without a new time': [['tree/scan/readContent.ts', /hashHex.* === chunk.hash/]],
  'tree/largeFiles: during the reading': [
    ['tree/scan/readContent.ts', 'ref.hash !== item.hash', 'false'],
    ['tree/scan/readContent.ts', 'hasSameStat(dir, item)'],
  ],
  'repo/healing: but the lost one': [
    ['repo/upkeep/healSegments.ts', 'commit.id !== record?.id', 'false'],
  ],
  'repo/packs': [['repo/upkeep/healChunks.ts', "hashHex('wn/blob/1', plain) === hash"]],
  'repo/startingPoint': [
    ['repo/startingPoint/pieces.ts', 'verify(statement.signer, signedHash(statement), signature)'],
    ['repo/startingPoint/pieces.ts', 'statement.hash === hashOfPieces(pieces)'],
  ],
  'sync/hostile: another story|signs for': [
    ['sync/session/incoming.ts', /equalBytes\(end.digest, .*\)/],
    ['sync/session/session.ts', /equalBytes\(done.digest, .*\)/],
  ],
  'sync/bundle: by its digest': [['sync/bundle.ts', /equalBytes\(done.digest, .*\)/]],
  'sync/pairing': [
    ['sync/pairing/handshake.ts', 'verify(device, signedBytes(role, key), proof)'],
    ['sync/pairing/handshake.ts', 'result?.isConfirmedBy(tag) !== true', 'result === null'],
    ['sync/pairing/handshake.ts', /result.isConfirmedBy\(tag\)(?= \? result.key)/],
  ],
  'sync/relay/hub: refuses proofs': [
    ['sync/relay/proof.ts', /verify\(toHex.*signature\)/],
    ['sync/relay/hub.ts', /checkProof\(connection, RELAY_RECORD_KIND.listen.*\)/],
    ['sync/relay/hub.ts', /checkProof\(connection, RELAY_RECORD_KIND.connect.*\)/],
  ],
  'sync/relay/mailbox': [
    ['sync/relay/hub.ts', /checkProof\(connection, RELAY_RECORD_KIND.box.*\)/],
    ['sync/relay/hub.ts', /checkProof(?=\(\n {8}connection)/, 'Array.of'],
  ],
  'repo/signatures: backup': [['sync/backup.ts', "hashHex('wn/blob/1', bytes) !== hash", 'false']],
  'sync/storage/sealed': [
    ['core/model/crypto.ts', 'Buffer.concat([plain, cipher.final()])', 'plain'],
    ['sync/storage/keys.ts', /verify\(keys.writer, .*signature\)/],
  ],
  'sync/lan/announcement': [
    ['sync/lan/announcement.ts', 'tag.startsWith(workspaceHalf(key, instance, port))'],
    ['sync/lan/announcement.ts', 'deviceHalf(key, instance, port, member) === half'],
  ],
  'board/signIn': [
    ['board/signIn.ts', 'this.checkKey(key) === null', 'false'],
    ['board/signIn.ts', 'this.usedKeys.has(hashOf(key))', 'false'],
  ],
  'remotes/statements': [
    ['app/remotes/hostRequest.ts', 'isSignedByIssuer(cap)'],
    ['app/remotes/secondAddress.ts', 'isSignedByDevice(proof, this.hashAt(timeMs))'],
  ],
  'runner/proofs': [
    ['app/runner/checkPlans.ts', '!verdict.ok', 'false'],
    ['app/runner/checkPlans.ts', /equalBytes\(decodeEntryData.*signed.bytes\)/],
    ['app/runner/summary/summary.ts', 'isOwn ?', 'true ?'],
    ['app/runner/summary/followSummary.ts', 'verifyCommit(commit)'],
    ['jobs/client/program.ts', 'hashOf(bytes) !== program', 'false'],
    ['jobs/worker/leaderRequests.ts', 'isCertified(ledger, proof)'],
    ['jobs/worker/leaderRequests.ts', 'equalBytes(data.signed.bytes, signed.bytes)'],
  ],
  'commands/offers': [
    ['jobs/worker/checkOffer.ts', 'verifyCommit(commits.at(-1)!)'],
    ['jobs/worker/checkOffer.ts', 'isCertified(ledger, proof)'],
  ],
};
