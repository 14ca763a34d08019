/** The option `keeps` of every command that erases a host. */

import { z } from 'zod';
import { DATA_SERVICES } from '../names/service-processes.ts';

const error = `must be a mount point, container:NAME, or one of ${DATA_SERVICES.join(', ')}`;
const Kept = z.union([z.enum(DATA_SERVICES), z.string().regex(/^(\/|container:)\S/, { error })], { error });

export const KeptServices = z
  .array(Kept)
  .default([])
  .describe(
    `What the command leaves intact or may erase, such as [ceph-osd, /scratch, "container:netdata"]. A host with any other store of data, even a stopped one, is not erased. Mount points and containers may have a * in their names. The services are ${DATA_SERVICES.join(', ')}`,
  );
