/** Opens the parts of the demo: the simulated cloud, Pakiti and the vendor, and the configuration that leads to them. */

import { appendFileSync, writeFileSync } from 'node:fs';
import { asTyped } from '../../common/text/shell-quote.ts';
import type { OpenOptions } from '../../core/installation/installation.ts';
import { openSimulator, type Simulator } from '../cloud/simulator.ts';
import type { SiteJobs } from './extra-jobs.ts';
import { cloudFile, DAEMON_LOG, type DemoSettings, type Folder } from './folder.ts';
import { openPakitiSite } from './pakiti-site.ts';
import { holdPort, onHeldPort, usualPort } from './ports.ts';
import { demoTimes } from './scenario.ts';
import {
  accessFiles,
  formatInventory,
  formatKevCatalog,
  INVENTORY_FILE,
  KEV_FILE,
  proposeSettings,
} from './site.ts';
import { openDownloadSite } from './vendor.ts';
import { CONFIG_FILE, proposeConfig } from './visitor-config.ts';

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
  /** Brings the visitor's configuration up to date. `settings` are the demo's own, without the visitor's edits. */
  configure(apiPort: number): { readonly settings: object; readonly options: OpenOptions };
}

/** The cloud continues from the demo's folder, and follows `Date`. */
export async function openOutsideWorld({ folder, night, siteJobs, program }: Demo): Promise<OutsideWorld> {
  await using cleanup = new AsyncDisposableStack();
  const { input } = night;
  const times = demoTimes(night.fleet.at);
  const simulator = await onHeldPort(await holdPort(usualPort('cloud', folder)), async (held) => {
    await held.release();
    return openSimulator({
      ...night.fleet,
      clock: Date,
      port: held.port,
      keepIn: cloudFile(folder),
      savesOnlyAtEnd: input !== undefined,
    });
  });
  cleanup.defer(() => simulator.close());
  const { url: pakitiUrl } = cleanup.use(await openPakitiSite(simulator.world, times));
  const { announcements } = cleanup.use(await openDownloadSite(folder));
  const files = {
    ...accessFiles(simulator),
    [INVENTORY_FILE]: formatInventory(simulator, siteJobs),
    [KEV_FILE]: formatKevCatalog(times.start),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(folder.at(name), text, { mode: 0o600 });
  const opened = cleanup.move();
  return {
    simulator,
    configure(apiPort) {
      const site = { simulator, zone: times.zone, apiPort, pakitiUrl, announcements, siteJobs, input };
      const settings = proposeSettings(folder, site);
      proposeConfig(folder, settings);
      const path = folder.at(CONFIG_FILE);
      const logTo = { write: (line: string) => appendFileSync(folder.at(DAEMON_LOG), line) };
      return { settings, options: { path, logTo, program: `${program} -c ${asTyped([path])}` } };
    },
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  };
}
