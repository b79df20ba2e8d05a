/** What other layers may use of the configuration and its settings. */
export {
  checkRepositoryFormat,
  isKnownFormatLine,
  joinCredentialsToJson,
  markChosenFolders,
  markFollowing,
  parseConfig,
  parseJoinCredentials,
  raiseRepositoryFormat,
  readConfig,
  readConfigIfValid,
  readCopyIdentity,
  readJoinCredentials,
  removeCopyIdentity,
  removeJoinCredentials,
  repositoryFormat,
  writeConfig,
  writeJoinCredentials,
  type Config,
  type JoinCredentials,
  type Remote,
} from './configFiles.js';
export { folderListText, normaliseFolder, parseFolderList, splitFolderList } from './folderList.js';
export {
  checkSettingName,
  defaultOf,
  followedTagName,
  holdsConflicts,
  isDeviceSetting,
  parseSetting,
  settingOf,
  SETTINGS,
  type HookName,
  type SettingName,
  type SettingValue,
} from './setting.js';
export { SPARE_CONFIG_PATH } from './spareConfig.js';
