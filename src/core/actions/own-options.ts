/** Finds the options that set a run apart from an ordinary run of its job, and masks the secrets in them. */
import { isDeepStrictEqual } from 'node:util';
import type { z } from 'zod';
import { shorten } from '../../common/text/shorten.ts';
import type { Json } from '../engine/job.ts';
import { MASK, redactor } from '../installation/redact.ts';
import { type OwnOptions, optionText } from '../reports/options-line.ts';
import type { MaskScripts } from '../yaml-jobs/shown-scripts.ts';
import { nonDefaultOptions } from './job-options.ts';

type Options = Readonly<Record<string, Json>>;

interface RunOptions {
  readonly job: string;
  readonly schema: z.ZodType;
  readonly configured?: Options | undefined;
  /** All options of the run, including the configured ones. */
  readonly options: Options;
}

const MAX_VALUE_LENGTH = 1000;

/** An option counts if it differs from its configured value or, without one, from its default. */
export async function findOwnOptions(
  { job, schema, configured = {}, options }: RunOptions,
  mask: MaskScripts,
): Promise<OwnOptions | undefined> {
  const given = Object.entries(options).filter(
    ([name, value]) => !isDeepStrictEqual(value, configured[name]),
  );
  if (given.length === 0) return undefined;
  const unusual = { ...configured, ...(nonDefaultOptions(options, schema) as Options) };
  const own = Object.fromEntries(given.filter(([name]) => Object.hasOwn(unusual, name)));
  const withoutPasswords = JSON.parse(redactor([])(JSON.stringify(own))) as Options;
  const texts = Object.entries(withoutPasswords).map(([step, value]) => ({ step, text: optionText(value) }));
  if (texts.length === 0) return undefined;
  const shown = await mask({ jobs: [job], restricted: false, unmasked: texts });
  // A secret that cannot be read may be in any value. Values are shortened last, because a part of a secret is not found.
  const masked = shown.kind === 'shown' ? shown.scripts : texts.map(({ step }) => ({ step, text: MASK }));
  return Object.fromEntries(masked.map(({ step, text }) => [step, shorten(text, MAX_VALUE_LENGTH)]));
}
