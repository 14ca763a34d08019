/** An owner's list in words, as her mails and the page behind their links show it. */
import { z } from 'zod';
import type { RecordOf } from '../../../common/record-type.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Engine } from '../../../core/engine/engine.ts';

export const ListSectionSchema = z.strictObject({
  /** Such as `restart`, `request` or `running-again`. */
  kind: z.string(),
  heading: z.string(),
  servers: z.array(
    z.strictObject({
      id: z.string(),
      name: z.string(),
      /** Its address and its project. */
      details: z.string(),
      /** Sentences about this server alone; may be empty. */
      text: z.string(),
      commands: z.array(z.string()),
    }),
  ),
  /** Sentences about all of them; may be empty. */
  text: z.string(),
});
export type ListSection = RecordOf<typeof ListSectionSchema>;

export interface OwnerList {
  readonly sections: readonly ListSection[];
  /** By server id: the announced time of each restart that its owner can still reply to. */
  readonly openRestarts: ReadonlyMap<string, string>;
}

/** Returns the present state of what has been mailed to this address. */
type ReadOwnerList = (
  engine: Engine,
  address: string,
  present: { readonly now: EpochMs; readonly zone: string },
) => Promise<OwnerList>;

declare module '../../../core/module-api/define-module.ts' {
  interface Contributions {
    /** The work of a module on the servers of one owner. */
    readonly ownerList: ReadOwnerList;
  }
}
