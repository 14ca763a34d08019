/** For `check-config --connect`: whether a hypervisor could start a test server. It creates none, and never fails. */

import type { Armed } from '../../../common/dry-run.ts';
import { messageOf } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { type Connection, skipped } from '../../../core/connections/check.ts';
import type { Cloud } from '../../openstack/fleet/cloud.ts';
import { describeUntriedStarts } from '../names/untried-starts.ts';
import type { SiteRules } from '../options/site-rules.ts';
import { chooseTestServers, foreseeUntriedStarts } from '../reboot/boot-checks/choose-test-servers.ts';
import { startsTestServers } from '../reboot/boot-checks/test-servers.ts';

const NAME = 'test server';

/** Only the servers on this hypervisor decide which firmwares are in use, because reading all of them can take minutes. */
export async function checkTestServer(
  cloud: Cloud,
  name: string,
  { canary, armed }: Pick<SiteRules, 'canary'> & { readonly armed: Armed },
): Promise<Connection> {
  if (canary === false) return skipped(NAME, 'the option canary is false');
  if (!startsTestServers(canary, armed))
    return skipped(NAME, 'starts are not tried while the job is armed only for some projects');
  try {
    const parts = await cloud.testServerParts();
    const fleet = { hypervisors: await cloud.hypervisors(), servers: await cloud.serversOn(name) };
    const choices = chooseTestServers(parts, fleet, name, canary);
    const untried = foreseeUntriedStarts(choices);
    if (untried !== undefined) return skipped(NAME, describeUntriedStarts(untried));
    const images = choices.flatMap((choice) => ('code' in choice ? [] : (choice[0]?.imageName ?? [])));
    return { name: NAME, result: 'ok', detail: `starts can be tried with ${formatList(images)}` };
  } catch (error) {
    return skipped(NAME, describeUntriedStarts({ code: 'not-possible', finding: messageOf(error) }));
  }
}
