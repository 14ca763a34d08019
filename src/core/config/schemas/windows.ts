/** Schema of a maintenance window. */

import { z } from 'zod';
import { withPaddedHour } from '../../../common/time/spellings.ts';
import { WEEKDAYS, windowFault } from '../../../common/time/window.ts';
import * as form from '../forms.ts';
import { text } from '../schema-parts.ts';

const TimeOfDay = text(form.timeFault).overwrite(withPaddedHour);

export const WindowSchema = z
  .strictObject({
    open: TimeOfDay.describe('The time of day at which the window opens, such as "22:00"'),
    startBy: TimeOfDay.describe('The time of day after which no new work starts'),
    backBy: TimeOfDay.describe('The time of day by which everything must be back in service'),
    days: z
      .array(z.enum(WEEKDAYS))
      .min(1)
      .default([...WEEKDAYS])
      .describe(
        'The weekdays on which the window opens. A window that opens on Thursday night also covers early Friday morning',
      ),
    except: z
      .array(text(form.daysFault).transform(form.parseDays))
      .default([])
      .describe('Dates on which the window does not open, such as 2027-04-02 or 2026-12-24..2027-01-02'),
  })
  .superRefine((window, ctx) => {
    const message = windowFault(window);
    if (message !== undefined) ctx.addIssue({ code: 'custom', message });
  });
