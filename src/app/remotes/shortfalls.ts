/** Reports a verdict for a command whose own change stands, even if a remote hasn't taken everything. */
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { ExchangeVerdict } from './exchangeVerdict.js';

/** Warns of what the remotes that answered have left undone. */
export async function warnOfGaps(
  context: Context,
  { gaps }: Pick<ExchangeVerdict, 'gaps'>,
): Promise<void> {
  for (const { message } of gaps) await warnEvenIfQuiet(context, message);
}

/** Throws the error of a remote that failed without an excuse. Warns of the other shortfalls. */
export async function throwOrWarn<Result extends { readonly verdict: ExchangeVerdict }>(
  context: Context,
  exchange: Promise<Result>,
): Promise<Result> {
  const result = await exchange;
  const failed = result.verdict.shortfalls.find(({ hasAnswered }) => !hasAnswered);
  if (failed !== undefined) throw failed.error;
  await warnOfGaps(context, result.verdict);
  return result;
}
