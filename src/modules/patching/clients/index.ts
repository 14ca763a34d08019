/** Adds patch feeds, vulnerability data and the bounce mailbox to the `ctx` of runs. */

import { PermanentError } from '../../../common/errors.ts';
import { unknownNameMessage } from '../../../common/validation-messages.ts';
import { type Config, secretsIn } from '../../../core/config/read-config.ts';
import type { Clients } from '../../../core/context.ts';
import { mailHostOf } from '../../../core/installation/clients.ts';
import type { ClientContext } from '../../../core/installation/module-clients.ts';
import { openFeed } from '../feeds/feed-types.ts';
import type { BounceMailbox } from '../notices/bounces.ts';
import type { VulnerabilitySources } from '../policy/vulnerabilities.ts';
import type { PatchFeed } from '../polls/patch-feed.ts';
import { openVulnerabilities } from './open-vulnerabilities.ts';

declare module '../../../core/context.ts' {
  interface Clients {
    /** The patch feed with this name. Throws a PermanentError if it is not configured. Sends no request before it is polled. */
    feed(this: void, name: string): PatchFeed;
    /** The list of exploited vulnerabilities, and assessments of CVEs. */
    readonly vulnerabilities?: VulnerabilitySources;
    /** Mailbox for bounces of our mails. Absent if it is not configured. */
    readonly bounces?: BounceMailbox;
  }
}

export default function openClients({ config, now }: ClientContext) {
  const feeds = feedsOf(config, now);
  const vulnerabilities = openVulnerabilities(config.vulnerabilities);
  const bounces = config.mail?.bounces;
  return (): Pick<Clients, 'feed' | 'vulnerabilities' | 'bounces'> => ({
    feed: (name) => feedNamed(name, feeds),
    vulnerabilities,
    ...(bounces && { bounces: { address: bounces.address, host: mailHostOf(config) } }),
  });
}

/** By name; each is opened for every poll, so that renewed tokens and client certificates are used. */
function feedsOf({ feeds, timezone }: Config, now?: () => Date): ReadonlyMap<string, PatchFeed> {
  return new Map(
    Object.entries(feeds).map(([name, feed]) => {
      const secrets = secretsIn(feed);
      const poll: PatchFeed['poll'] = async (signal, request) => {
        await Promise.all(secrets.map((secret) => secret.refresh()));
        return (await openFeed(name, feed, { zone: timezone, now })).poll(signal, request);
      };
      return [name, { name, poll }];
    }),
  );
}

function feedNamed(name: string, feeds: ReadonlyMap<string, PatchFeed>): PatchFeed {
  const feed = feeds.get(name);
  if (feed !== undefined) return feed;
  throw new PermanentError(unknownNameMessage('entry in `feeds` named', name, [...feeds.keys()]));
}
