/** Opens the parts of the demo: the simulated cloud, Pakiti and the vendor, and an ordinary installation that uses them. */

import { appendFileSync, writeFileSync } from 'node:fs';
import { asTyped } from '../../common/text/shell-quote.ts';
import {
  type Installation,
  openInstallation,
  type Surroundings,
} from '../../core/installation/installation.ts';
import { openSimulator, type Simulator } from '../cloud/simulator.ts';
import type { SiteJobs } from './extra-jobs.ts';
import { cloudFile, type DemoSettings, type Folder } from './folder.ts';
import { openPakitiSite } from './pakiti-site.ts';
import { onFreePort, usualPort } from './ports.ts';
import { demoTimes } from './scenario.ts';
import { siteFiles } from './site.ts';
import { openDownloadSite } from './vendor.ts';

/** What the two processes of a demo have in common. */
export interface Demo {
  readonly folder: Folder;
  readonly night: DemoSettings;
  readonly siteJobs: SiteJobs;
  /** How the visitor calls Nightshift, such as `npx nightshift`. */
  readonly program: string;
}

interface OutsideWorld extends AsyncDisposable {
  readonly simulator: Simulator;
  /** Writes the configuration, and opens it as `nightshift daemon` does. No job runs until the engine is started. */
  install(apiPort: number, surroundings?: Surroundings): Promise<Installation>;
}

/** The cloud continues from the demo's folder, and follows `Date`. */
export async function openOutsideWorld({ folder, night, siteJobs, program }: Demo): Promise<OutsideWorld> {
  await using cleanup = new AsyncDisposableStack();
  const times = demoTimes(night.fleet.at);
  const simulator = await onFreePort(usualPort('cloud', folder), (port) =>
    openSimulator({ ...night.fleet, clock: Date, port, keepIn: cloudFile(folder) }),
  );
  cleanup.defer(() => simulator.close());
  const { url: pakitiUrl } = cleanup.use(await openPakitiSite(simulator.world, times));
  const { announcements } = cleanup.use(await openDownloadSite(folder));
  const opened = cleanup.move();
  return {
    simulator,
    install(apiPort, surroundings) {
      const site = { simulator, zone: times.zone, apiPort, pakitiUrl, announcements, siteJobs };
      for (const [name, text] of Object.entries(siteFiles(folder, site)))
        writeFileSync(folder.at(name), text, { mode: 0o600 });
      const path = folder.at('nightshift.yaml');
      const logTo = { write: (line: string) => appendFileSync(folder.at('daemon.log'), line) };
      return openInstallation({ path, logTo, program: `${program} -c ${asTyped([path])}`, surroundings });
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
