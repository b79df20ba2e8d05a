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
  /** Tab offers the tags for it. */
  revision: OclifFlags.custom<string>({ helpValue: 'REV' }),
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

export const globalFlags = {
  directory: Flags.string({
    char: 'C',
    helpValue: 'DIR',
    description: 'Run as if started in DIR.',
  }),
  json: Flags.boolean({ description: 'Print one JSON document instead of text.' }),
  get: Flags.string({
    helpValue: 'KEY',
    description: 'Print only this value of the JSON result, such as fields.status.',
  }),
  quiet: Flags.boolean({
    char: 'q',
    description: 'Print only errors and the data that you asked for.',
  }),
  verbose: Flags.boolean({
    description: 'At a terminal, also print keys, exact times and other details.',
  }),
  'no-color': Flags.boolean({
    description: 'Print no colours. NO_COLOR in the environment does the same.',
  }),
  // No default here: on each line of a batch, it would override the batch's own value.
  'lock-timeout': Flags.duration({
    description: 'Wait this long if another process holds the lock (5s).',
  }),
  help: Flags.boolean({ char: 'h', description: 'Show help for the command.' }),
};

export type GlobalFlags = InferredFlags<typeof globalFlags>;
