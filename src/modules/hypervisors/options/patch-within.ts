/** The key `patchWithin` of the configuration: the standing rule for security updates. */

import { z } from 'zod';
import { DAY_MS, parseDuration } from '../../../common/time/duration.ts';
import { becauseAmbiguous } from '../../../common/time/spellings.ts';

const ERROR = 'must be a period from 1d to 365d, such as 14d or 2w';

/** The lower limit also catches `3m`, which means minutes instead of months. */
export const PatchWithinSchema = z.string({ error: ERROR }).refine(
  (text) => {
    const ms = parseDuration(text) ?? 0;
    return ms >= DAY_MS && ms <= 365 * DAY_MS;
  },
  { error: ({ input }) => ERROR + becauseAmbiguous(input) },
);
