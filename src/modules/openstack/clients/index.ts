/** Adds the cloud client and the links for mails to owners to the `ctx` of runs. */

import { onDemand } from '../../../common/on-demand.ts';
import { once } from '../../../common/once.ts';
import type { Clients } from '../../../core/context.ts';
import type { ClientContext, RunIdentity } from '../../../core/installation/module-clients.ts';
import type { Cloud } from '../fleet/cloud.ts';
import { readOnly } from '../fleet/read-only.ts';
import type { IssueLinks } from '../owners/linked-mail.ts';
import { linkIssuer } from './mail-links.ts';
import { openCloud } from './open-cloud.ts';
import { ownServer } from './own-server.ts';

declare module '../../../core/context.ts' {
  interface Clients {
    /** In a dry run, it refuses every change. */
    readonly cloud: Cloud;
    /** Signs the links in mails to owners. Absent without `http.publicUrl`. */
    readonly issueLinks?: IssueLinks;
    /** `keep.mailsDays` of the configuration. */
    readonly keepMailsDays?: number;
    /** Id of the OpenStack server on which Nightshift runs. Absent or unknown to Nova if it runs elsewhere. */
    readonly ownServer?: string;
  }
}

export default function openClients({ config, secrets, control }: ClientContext) {
  const actingCloud = onDemand(once(() => openCloud(config, secrets)));
  const dryRunCloud = onDemand(once(() => openCloud(config, secrets, { inDryRun: true }).then(readOnly)));
  const own = ownServer();
  const { publicUrl } = config.http;
  return ({
    acting,
  }: RunIdentity): Pick<Clients, 'cloud' | 'issueLinks' | 'keepMailsDays' | 'ownServer'> => ({
    cloud: acting ? actingCloud : dryRunCloud,
    ...(publicUrl && control && { issueLinks: linkIssuer(control, publicUrl) }),
    keepMailsDays: config.keep.mailsDays,
    ...(own !== undefined && { ownServer: own }),
  });
}
