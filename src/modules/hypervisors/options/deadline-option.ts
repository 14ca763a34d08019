/** The option `by`: a date, or a security advisory that states one. */

import { z } from 'zod';
import { DEADLINE_FORMATS, mayBeDeadline } from '../../../common/time/parse-deadline.ts';
import { becauseAmbiguous } from '../../../common/time/spellings.ts';

const FORMATS = `an advisory (EGI-SVG-2026-30, or its URL), ${DEADLINE_FORMATS}`;

/** A campaign that a person starts with this value only withdraws the deadlines. */
export const NO_DEADLINE = 'none';

export const DeadlineOption = z
  .string()
  .refine((text) => text === NO_DEADLINE || advisoryAddress(text) !== undefined || mayBeDeadline(text), {
    error: ({ input }) => `must be ${FORMATS}${becauseAmbiguous(input)}`,
  })
  .describe(
    `The deadline for all pending reboots. Give ${FORMATS}. A campaign that you start with \`${NO_DEADLINE}\` only withdraws such deadlines`,
  );

const EGI_ID = /^(?:Advisory-)?(EGI-SVG-\d{4}-\d+)$/i;

/** The address of the advisory that `text` names; undefined if it names none. */
export function advisoryAddress(text: string): string | undefined {
  const id = EGI_ID.exec(text)?.[1];
  if (id !== undefined) return `https://advisories.egi.eu/Advisory-${id.toUpperCase()}`;
  return /^https?:\/\//.test(text) && URL.canParse(text) ? text : undefined;
}
