/** The option `keeps` of every command that erases a host. */

import { z } from 'zod';
import { DATA_SERVICES } from '../names/service-processes.ts';

const Kept = z
  .string()
  .refine((name) => /^(\/|container:)\S/.test(name) || DATA_SERVICES.some((service) => service === name), {
    error: `must be a mount point, container:NAME, or one of ${DATA_SERVICES.join(', ')}`,
  });

export const KeptServices = z
  .array(Kept)
  .default([])
  .describe(
    `What the command leaves intact or may erase, such as [ceph-osd, /scratch, "container:netdata"]. A host with any other store of data, even a stopped one, is not erased. Mount points and containers may have a * in their names. The services are ${DATA_SERVICES.join(', ')}`,
  );
