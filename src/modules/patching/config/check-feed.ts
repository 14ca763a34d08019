/** Checks that the feed in the options of patch-compliance is configured. */
import { didYouMeanMessage } from '../../../common/validation-messages.ts';
import type { Config } from '../../../core/config/read-config.ts';

/** Only a warning, because a run can be given another feed. */
export default function checkFeed({ jobs, feeds }: Config): string[] {
  const feed = jobs['patch-compliance']?.options.feed;
  if (typeof feed !== 'string' || Object.hasOwn(feeds, feed)) return [];
  const hint = didYouMeanMessage('feed', feed, Object.keys(feeds));
  return [
    `Runs of patch-compliance will fail, because the feed ${feed} is not configured under \`feeds\`: ${hint}`,
  ];
}
