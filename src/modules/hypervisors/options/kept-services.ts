/** The option `keeps` of every command that erases a host. */

import { z } from 'zod';
import { DATA_SERVICES } from '../names/service-processes.ts';

export const KeptServices = z
  .array(z.enum(DATA_SERVICES))
  .default([])
  .describe(
    'Services whose data the command leaves intact, such as [ceph-osd]. A host that has any other of these services, even a stopped one, is not erased',
  );
