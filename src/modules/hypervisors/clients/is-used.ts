/** Whether the site has a cloud. One that is found through clouds.yaml alone counts once a job has read it. */

import type { UsageFacts } from '../../../core/installation/unused-jobs.ts';
import { LAST_SEEN } from '../tables/last-seen.ts';

export default async function isUsed({ engine, config }: UsageFacts): Promise<boolean> {
  const isNamed =
    Object.keys(config.clouds).length > 0 || Boolean(process.env.OS_CLOUD ?? process.env.OS_AUTH_URL);
  return isNamed || (await engine.control.rows(LAST_SEEN)).size > 0;
}
