/** For `check-config --connect`: which machines could not go back from a bad kernel, and why. Only reads. */

import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { type Connection, skipped } from '../../../core/connections/check.ts';
import type { Clients } from '../../../core/context.ts';
import { withOneLogin } from '../../../core/hosts/one-login.ts';
import { followGrubbyCommand } from '../machine/next-boot/pin-commands.ts';
import { describeSharedCause } from '../machine/probes/steps/ask-host.ts';
import { ROLL_SERVICES_JOB } from '../names/jobs.ts';
import type { NeedSettings } from '../options/need-options.ts';
import { readSiteRules } from '../options/site-rules.ts';
import { controllerSettings } from '../reboot/steps/controllers/check-controllers.ts';
import { askBootLoader, whyCannotPin } from '../updates/pins/steps/plan-pin.ts';

const AT_ONCE = 16;
const EACH_MS = 30_000;
const NAME = 'going back';

type Hindrance = { readonly why: string; readonly fix?: string | undefined };

/** Never rejects, and never fails, because a site that does not use `go-back` needs none of this. */
export async function checkWayBack(
  clients: Clients,
  machines: { readonly hypervisors: readonly string[]; readonly controllers: readonly string[] },
): Promise<Connection[]> {
  const names = [...machines.hypervisors, ...machines.controllers];
  const rules = readSiteRules(clients);
  const found = await mapWithLimit(names, AT_ONCE, async (name) => {
    const settings = machines.controllers.includes(name)
      ? { ...controllerSettings(clients.optionsOf?.(ROLL_SERVICES_JOB)), setKernel: rules.setKernel }
      : rules;
    const hindrance = await withOneLogin(() => findHindrance(clients, name, settings));
    return hindrance === undefined ? [] : [{ ...hindrance, name }];
  });
  const groups = Array.from(
    Map.groupBy(found.flat(), ({ why }) => why),
    ([why, alike]) => ({
      ...skipped(
        NAME,
        joinClauses(
          `${formatList(
            alike.map(({ name }) => name),
            10,
          )} could not go back from a bad kernel`,
          why,
        ),
      ),
      fix: alike[0]?.fix,
    }),
  );
  const how = rules.setKernel ? 'with the option setKernel, which was not run' : 'with the command go-back';
  return groups.length > 0
    ? groups
    : [{ name: NAME, result: 'ok', detail: `${formatList(names, 3)} can be pinned ${how}` }];
}

async function findHindrance(
  clients: Clients,
  name: string,
  settings: NeedSettings,
): Promise<Hindrance | undefined> {
  const signal = AbortSignal.timeout(EACH_MS);
  try {
    const loader = await askBootLoader(clients, name, settings, signal);
    const why = await whyCannotPin(clients.host(name), { loader, settings }, signal);
    const fix =
      loader.flaw === undefined
        ? 'Only the command go-back needs this.'
        : `On each of these hosts, run: ${followGrubbyCommand()}`;
    return why === undefined ? undefined : { why, fix };
  } catch (error) {
    return { why: describeSharedCause(error) };
  }
}
