/** The option `by`: a date, or a security advisory that states one. */

import { z } from 'zod';
import { DEADLINE_FORMATS, mayBeDeadline } from '../../../common/time/parse-deadline.ts';
import { becauseAmbiguous } from '../../../common/time/spellings.ts';

const FORMATS = `an advisory (EGI-SVG-2026-30, or its URL), ${DEADLINE_FORMATS}`;

export const DeadlineOption = z
  .string()
  .refine((text) => advisoryAddress(text) !== undefined || mayBeDeadline(text), {
    error: ({ input }) => `must be ${FORMATS}${becauseAmbiguous(input)}`,
  })
  .describe(`The deadline for all reboots, about which operators get a daily forecast. Give ${FORMATS}`);

const EGI_ID = /^(?:Advisory-)?(EGI-SVG-\d{4}-\d+)$/i;

/** The address of the advisory that `text` names; undefined if it names none. */
export function advisoryAddress(text: string): string | undefined {
  const id = EGI_ID.exec(text)?.[1];
  if (id !== undefined) return `https://advisories.egi.eu/Advisory-${id.toUpperCase()}`;
  return /^https?:\/\//.test(text) && URL.canParse(text) ? text : undefined;
}
