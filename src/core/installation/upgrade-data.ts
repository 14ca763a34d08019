/** Lets the modules complete the data of earlier releases, before any run relies on it. */

import { once } from '../../common/once.ts';
import { contributions } from '../module-api/contributions.ts';
import type { BackgroundContext } from './background-work.ts';

/** Returns a function that does this once. While Redis has lost data it does nothing, because no run starts then. */
export function createDataUpgrade(installation: BackgroundContext): () => Promise<void> {
  const upgradeAll = once(async () => {
    for (const upgrade of await contributions('upgradeData')) await upgrade(installation);
  });
  return async () => (installation.engine().doubt === undefined ? upgradeAll() : undefined);
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** Every process that executes runs calls this, so it must be safe to repeat. */
    readonly upgradeData: (installation: BackgroundContext) => Promise<void>;
  }
}
