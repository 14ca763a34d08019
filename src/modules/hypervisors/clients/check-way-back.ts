/** For `check-config --connect`: which machines could not go back from a bad kernel, and why. Only reads. */

import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { type Connection, skipped } from '../../../core/connections/check.ts';
import type { Clients } from '../../../core/context.ts';
import { withOneLogin } from '../../../core/engine/one-login.ts';
import { cureFlawCommand } from '../machine/next-boot/boot-loader.ts';
import { warnOfEfiCure } from '../machine/next-boot/efi-menu.ts';
import { describeSharedCause } from '../machine/probes/steps/ask-host.ts';
import { ROLL_SERVICES_JOB } from '../names/jobs.ts';
import type { NeedSettings } from '../options/need-options.ts';
import { readSiteRules } from '../options/site-rules.ts';
import { controllerSettings } from '../reboot/steps/controllers/check-controllers.ts';
import { listKernelRemovals, UNATTENDED_UPGRADES_PROBE } from '../updates/install/unattended-upgrades.ts';
import { askBootLoader, whyCannotPin } from '../updates/pins/steps/plan-pin.ts';

const AT_ONCE = 16;
const EACH_MS = 30_000;
const NAME = 'going back';
const CANNOT_GO_BACK = 'could not go back from a bad kernel';

/** `finding` follows the names of the machines. */
type Hindrance = { readonly finding: string; readonly fix?: string | undefined };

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
    const hindrances = await withOneLogin(() => listHindrances(clients, name, settings));
    return hindrances.map((hindrance) => ({ ...hindrance, name }));
  });
  const groups = Array.from(
    Map.groupBy(found.flat(), ({ finding, fix }) => `${finding} ${fix}`).values(),
    (alike) => {
      const { finding, fix } = alike[0]!;
      const subject = formatList(
        alike.map(({ name }) => name),
        10,
      );
      return { ...skipped(NAME, `${subject} ${finding}`), fix };
    },
  );
  const how = rules.setKernel ? 'with the option setKernel, which was not run' : 'with the command go-back';
  return groups.length > 0
    ? groups
    : [{ name: NAME, result: 'ok', detail: `${formatList(names, 3)} can be pinned ${how}` }];
}

async function listHindrances(clients: Clients, name: string, settings: NeedSettings): Promise<Hindrance[]> {
  const signal = AbortSignal.timeout(EACH_MS);
  const host = clients.host(name);
  try {
    const loader = await askBootLoader(clients, name, settings, signal);
    const why = await whyCannotPin(host, { loader, settings }, signal);
    const warning = warnOfEfiCure(loader);
    const advice =
      warning === undefined ? 'On each of these hosts, run' : `${warning}. To replace the menu, run`;
    const fix =
      loader.flaw === undefined
        ? 'Only the command go-back needs this.'
        : `${advice}: ${cureFlawCommand(loader)}`;
    const { stdout } = await host.run(UNATTENDED_UPGRADES_PROBE, { timeoutMs: EACH_MS, signal });
    return [
      ...(why === undefined ? [] : [{ finding: joinClauses(CANNOT_GO_BACK, why), fix }]),
      ...warnOfRemovals(listKernelRemovals(stdout)),
    ];
  } catch (error) {
    return [{ finding: joinClauses(CANNOT_GO_BACK, describeSharedCause(error)) }];
  }
}

function warnOfRemovals(settings: readonly string[]): Hindrance[] {
  if (settings.length === 0) return [];
  return [
    {
      finding:
        'may lose the kernel to go back to, because unattended-upgrades removes it when it installs a newer one',
      fix: `Set ${formatList(settings)} to "false" in /etc/apt/apt.conf.d/. The option removeOldKernels can make room in /boot instead.`,
    },
  ];
}
