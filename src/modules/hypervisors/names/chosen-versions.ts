/** What a hypervisor gets in place of the newest versions, so that the date of its restarts holds. Journals store it. */

import { z } from 'zod';

export const ChosenVersionsSchema = z.strictObject({
  bootId: z.string().describe('The choice holds until this boot of the hypervisor ends'),
  kernel: z.string().describe('The kernel to boot, which may be installed or running already'),
  without: z.array(z.string()).readonly().describe('The other source packages that are not updated'),
});

export type ChosenVersions = Readonly<z.output<typeof ChosenVersionsSchema>>;
