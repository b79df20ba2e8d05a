/**
 * The interface of each folder in `src`: the files that other folders may import. All other files are
 * private to their folder. `tidy.test.ts` checks this.
 */

/** For folders of independent helpers or commands. */
export const EVERY_FILE = '*';

export const INTERFACES: Readonly<Record<string, string>> = {
  'app/anchors': 'addAndRemove groupStatus recover',
  'app/claims':
    'claims findCurrent guardedCommand handIn keeper repeatRelease token wait worktreeClaims',
  'app/copies':
    'adopt agent backups bundles create exportGit gitLeftBehind importGit maintenance ' +
    'notesPrograms recovery renewal',
  'app/group':
    'callMember client contacts events ledgerCopy membership pendingRequests pooledConnection ' +
    'rollback route send summary voter voterCommits workerClient',
  'app/group/requests':
    'basisHere claimsHere creationChains describe refusals requests rights unfetched',
  'app/group/storage': 'storageDecider',
  'app/live':
    'changes follow followSessions follower liveGroup liveWorkspace problemFilter problems ' +
    'remoteSync saves watch',
  'app/pairing': 'chooseWays invite join meetingWays',
  'app/purge': 'purge status',
  'app/remotes':
    'advice catchUp confirmEntries decidingStorage endpoint exchangeAll exchangeContext ' +
    'exchangeOne gitBranch hostRequest lag lan linked mailbox oldVersions overFolder ' +
    'overStorage pace refusals remotes',
  'app/remotes/connect':
    'address dialDht dialRelay dialSsh discovery earlyLogin firstConnection lanMembers logins ' +
    'openStorage relayListener storageAddress upLinks',
  'app/results':
    'adoptedFiles authorship autosaves capabilities clocks commit committed conflict counted ' +
    'entryWait fileDiff findFiles lateWork listing oldVersions operations overridden paging ' +
    'quarantined refusedCommits revision strongCommit strongCommits timeline worknode',
  'app/rights':
    'audit chains delegation devices grant holders leaving quarantine revocationPlan revoke ' +
    'tickets',
  'app/schedule': 'launchAgent schedule systemJob systemd unattended variables windowsTask',
  'app/servers':
    'allow anchor anchorWorkspaces copyHost jobService listen log relay serve serveLan ' +
    'serveRelay sessionServer',
  'app/stats': 'advice patterns space statistics',
  'app/strong':
    'assignFields commitLevel fencing latePurges makeReceipt marking purgeOrders resume ' +
    'strongCommit undoHint verifyReceipt',
  'app/sync': 'synchronise',
  'app/tasks': 'backlog changeTasks findTasks ownClaim references setUp',
  'app/tasks/import': 'beads exported github importTasks',
  'app/trouble': 'conflictsFile notifications watchTrouble',
  'app/up': 'afterLeaving backgroundStatus process registry start state',
  'app/up/ways': 'way ways',
  'app/workspace':
    'afterPurge context debugLog failure fileUpdater guest heldBack input ledger location ' +
    'outcome purgeLedger recoveryKey repository sandbox secretFile',
  board: 'anchorBoard api qrCode serveBoard server',
  'board/cards':
    'board card cardClaims catalog conflicts editCard fieldInfo guests history links notes ' +
    'pairing people session trouble types undoChange work',
  'board/page/board': 'boardView',
  'board/page/card': 'cardPanel conflicts',
  'board/page/data':
    'actions address connection drafts edits fieldNames files format knownCards notices query ' +
    'questions storage store ticks',
  'board/page/history': 'activityView fileHistory',
  'board/page/markdown': 'markdown',
  'board/page/notes': 'notesView',
  'board/page/parts': 'icons menu noticeList person questionDialog searchBox time troubleBar',
  'board/page/people': 'peopleView',
  'board/page/work': 'workView',
  caps: 'acts attenuate cap reasons recovery request revocation ticket verdict',
  cli:
    'batch command flags gitOnlyCommand main output prompt purposes suggest table ' +
    'unprintedTickets',
  'cli/help': EVERY_FILE,
  'cli/options': EVERY_FILE,
  'cli/render': EVERY_FILE,
  commands: EVERY_FILE,
  'commands/anchor': EVERY_FILE,
  'commands/anchors': EVERY_FILE,
  'commands/cap': EVERY_FILE,
  'commands/device': EVERY_FILE,
  'commands/export': EVERY_FILE,
  'commands/import': EVERY_FILE,
  'commands/job': EVERY_FILE,
  'commands/quarantine': EVERY_FILE,
  'commands/remote': EVERY_FILE,
  'commands/schedule': EVERY_FILE,
  'commands/strong': EVERY_FILE,
  consensus: 'limits',
  'consensus/driver':
    'decider leases links member options pieces proposals quotas rpcClient rpcServer waiters ' +
    'wal',
  'consensus/ledger':
    'appender evidence ledger ledgerIndex loneVoter recordBases records snapshot stagedAppend ' +
    'succession tally',
  'consensus/purge': 'eraseLedger orderReceipt',
  'consensus/raft': 'confCodec entries log messages node progress types',
  'consensus/receipts': 'receipt receiptText',
  'consensus/strong':
    'actions answered authority basis certificate configuration deviceProof entry evaluate ' +
    'fresh group merkle move nodes outcome recovery request standIn state storedRecords trie ' +
    'types worknodes',
  core: EVERY_FILE,
  'core/encoding': 'canonical cborWriter codec crc32c mailedLine value',
  'core/model': EVERY_FILE,
  'core/text': EVERY_FILE,
  crdt: 'counter names register registry set tree types value versions',
  'crdt/diff': 'codepoints diff lines myers',
  'crdt/merge': 'mergeFile',
  'crdt/merge/blocks': 'checkParents mergeBlocks readBlocks writeBlocks',
  'crdt/merge/common': 'bestPairs mergeOrder merged pairing',
  'crdt/merge/data': 'mergeData mergeFrontMatter',
  'crdt/merge/lines': 'mergeText mergeUnit repeats units',
  'crdt/merge/tables': 'mergeTable readCsv readMarkdownTable',
  'crdt/text': 'buffer checkpoint checkpointJson clashes diamond document merged op',
  'jobs/client':
    'attachments cancel clearedKeys control details expiredJobs explainWaits findByName load ' +
    'logs moduleInputs program purgeJobs query recorder replay skippedJobs submit ' +
    'submitterRights transitions wait',
  'jobs/dispatch': 'anchorJobs jobList makeOffer messageChannel messages openJobs',
  'jobs/engine': 'divergence engine fileContent limits',
  'jobs/engine/module': 'moduleEngine moduleRun wasiHost',
  'jobs/engine/remote': 'remoteEngine serveEngine',
  'jobs/engine/script': 'machine prelude scriptEngine',
  'jobs/engineServer': 'chooseEngine listen serveScripts',
  'jobs/model': 'job limits output record scheduling',
  'jobs/node': 'engineProcess moduleThread scratchFile',
  'jobs/worker': 'sandbox worker',
  mcp: 'server',
  node:
    'beforeExit breakOnSigint clock deflate desktopNotification deviceSettings home ' +
    'openBrowser opensshKey readGit rng sshFields trimMemory tty',
  'node/dht': 'access dht dhtErrors load privateDht',
  'node/disk':
    'copyIdentity durable entries faults heldFiles keyValue lock namedCounters nativeCalls ' +
    'nativePaths paths probes readFile spool storage trustedRoot writtenLogs',
  'node/net':
    'acceptedCallers answerTimer connection engineMetrics framing listen localSocket mdns ' +
    'metrics multiplexer proxy statusServer tcp tls webClient workerMetrics',
  'node/relay': 'relayServer relaySocket tlsPsk',
  'node/ssh':
    'remoteCommand secureSsh sftp ssh2Client sshLocation sshProcess sshProgram sshSharing ' +
    'systemSsh',
  'node/storage': 'awsConfig openFileStorage',
  'node/storage/git': 'gitBranches gitPack gitProtocol openGitTransport',
  'node/system': 'childProcess current operatingSystem',
  'node/workDir': 'folderWatch gitCheckout gitRules outerRules workDir',
  'node/world': 'network world',
  repo:
    'arrivals author completeCommits create draft fencingTokens futureGenesis idPrefix ' +
    'introduction lock nodeOps past replica replicaState runs seat strongLog strongPast ' +
    'trustedCommands view writer',
  'repo/blobs': 'blobs chunkLists packs wanted',
  'repo/config': 'configFiles setting',
  'repo/fold':
    'deletes fieldSummaries fold hiddenText lateWork marks node ops ownMarks seen strong',
  'repo/history': 'autosave change frontier history incomplete purgeOrders transfer',
  'repo/index':
    'boot children citations commits formerTexts ids newFiles records tables textCheckpoints ' +
    'touches',
  'repo/log': 'append check highWaterMarks records rewrite scan sealed segment store',
  'repo/purge': 'chunks standIns state transfer',
  'repo/rights': 'authority denied draftRights quota revocations',
  'repo/upkeep': 'checkAndRepair dropChunks erasePurged largeFiles purgeFilter quarantine restamp',
  sync:
    'askWorkspace backup bundle checkpointStore driver handover inProcess intake remoteFiles ' +
    'replicaStore shared tokenBucket',
  'sync/lan': 'announcement browse',
  'sync/pairing': 'channel handshake messages words',
  'sync/relay': 'boxes client collect connection deposit hub mailClient proof seal',
  'sync/session':
    'digest effects frames have havePages hello pack readHello refusal session store strong',
  'sync/storage': 'beginSlots exchangeFiles goneWriters keyring keys memory names slots',
  'tree/commit':
    'adoptFiles claimedFiles clockAhead edit editBody filelessCopy forbidden keepEdited ' +
    'purgedFiles revival setFields strongDraft workCopy',
  'tree/conflicts': 'chooseSide conflicts lateWork overridden resolve textClashes',
  'tree/fields':
    'assignments committedSchema contested dates declareTypes field fieldOps fieldSpec ' +
    'frontMatter handles latestDate listText overruled owned parseSchema patterns schema ' +
    'taskRules unsupportedValues yaml yamlText',
  'tree/history':
    'adopt adoptions autosaveRuns changes compare formerPath inverse inverseText restore undo',
  'tree/paths': 'lastPath names',
  'tree/query': 'candidates query',
  'tree/scan':
    'accidents colons ignore listedFolders massChange moves placeholders readContent scan ' +
    'secrets survey temporaryNames uncommitted unsynced',
  'tree/snapshot': 'entries entry state',
  'tree/tasks': 'newTask notes readiness references urgency',
  'tree/text':
    'chunker content contentSides editedBase fileBytes invalid mergeBytes newText parseFile ' +
    'quotedDate readFields readFile renderFields renderFile renderNewFile staleSave ' +
    'strongSentFiles textOps',
  'tree/write':
    'batches caseCollisions conflictingDeletes materialise mergeEdits onDisk plan recover ' +
    'upToDate withheld writeAhead',
};
