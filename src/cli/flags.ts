/**
 * The global flags, and oclif's builders for flags and arguments with our additions. Commands
 * import both from `command.ts`.
 */
import * as OclifArgs from '@oclif/core/args';
import * as OclifFlags from '@oclif/core/flags';
import type { InferredFlags } from '@oclif/core/interfaces';

import { checkCommitMessage } from '../core/model/gate.js';
import { parseSpanInWords } from '../core/text/gitTime.js';
import { parseDuration } from '../tree/fields/dates.js';

export const Flags = {
  boolean: OclifFlags.boolean,
  string: OclifFlags.string,
  integer: OclifFlags.integer,
  option: OclifFlags.option,
  custom: OclifFlags.custom,
  /** A commit's message. Checking it here refuses a bad one before the command has done anything. */
  message: OclifFlags.custom<string>({
    char: 'm',
    helpValue: 'TEXT',
    parse: (text) => Promise.resolve((checkCommitMessage(text), text)),
  }),
  /** In milliseconds. */
  duration: OclifFlags.custom<number>({
    helpValue: 'DURATION',
    parse: (text) => Promise.resolve(parseSpanInWords(text) ?? parseDuration(text)),
  }),
};

/**
 * Builders for positional arguments: any string, or one from a list. There are no other types, so
 * that `parse.ts` can skip oclif's parser for a line without flags.
 */
export const Args = { string: OclifArgs.string, option: OclifArgs.option };

export const GLOBAL_FLAGS_HELP_GROUP = 'GLOBAL';

export const globalFlags = {
  directory: Flags.string({
    char: 'C',
    helpGroup: GLOBAL_FLAGS_HELP_GROUP,
    helpValue: 'DIR',
    description: 'Run as if started in DIR.',
  }),
  json: Flags.boolean({
    helpGroup: GLOBAL_FLAGS_HELP_GROUP,
    description: 'Print one JSON document instead of text.',
  }),
  get: Flags.string({
    helpGroup: GLOBAL_FLAGS_HELP_GROUP,
    helpValue: 'KEY',
    description: 'Print only this value of the JSON result, such as fields.status.',
  }),
  quiet: Flags.boolean({
    char: 'q',
    helpGroup: GLOBAL_FLAGS_HELP_GROUP,
    description: 'Print only errors and the data that you asked for.',
  }),
  verbose: Flags.boolean({
    helpGroup: GLOBAL_FLAGS_HELP_GROUP,
    description: 'At a terminal, also print keys, exact times and other details.',
  }),
  'no-color': Flags.boolean({
    helpGroup: GLOBAL_FLAGS_HELP_GROUP,
    description: 'Print no colours. NO_COLOR in the environment does the same.',
  }),
  // No default here: on each line of a batch, it would override the batch's own value.
  'lock-timeout': Flags.duration({
    helpGroup: GLOBAL_FLAGS_HELP_GROUP,
    description: 'Wait this long if another process holds the lock (5s).',
  }),
  help: Flags.boolean({
    char: 'h',
    helpGroup: GLOBAL_FLAGS_HELP_GROUP,
    description: 'Show help for the command.',
  }),
};

export type GlobalFlags = InferredFlags<typeof globalFlags>;
