/** Opens the parts of the demo: a simulated cloud and an ordinary installation that manages it. */

import { once } from 'node:events';
import { appendFileSync, utimesSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { messageOf } from '../../common/errors.ts';
import { asTyped } from '../../common/text/shell-quote.ts';
import { takeSettingsSnapshot } from '../../core/config/settings-files.ts';
import { ensurePrivateRedis } from '../../core/engine/redis/private-redis.ts';
import { type OpenServer, openServer } from '../../core/http/server.ts';
import { writeStatus } from '../../core/installation/daemon-status.ts';
import { type Installation, openInstallation } from '../../core/installation/installation.ts';
import { openSimulator, type Simulator } from '../cloud/simulator.ts';
import { cloudFile, type DemoSettings, type Folder, readHistory, stateDir } from './folder.ts';
import { ANNOUNCEMENTS_FILE, nightSettings, type SiteJobs } from './night-settings.ts';
import { announcementMbox, openingOf } from './scenario.ts';
import { MAIL_FOLDER, siteFiles, TOKEN } from './site.ts';

export interface DemoEnvironment {
  readonly installation: Installation;
  readonly server: OpenServer;
  readonly simulator: Simulator;
  readonly mailFolder: string;
  /** Hands over active runs; the next demo in this folder continues them. */
  close(): Promise<void>;
}

/** Ports of the first demo's API and cloud; further demos use higher ones. */
const API_PORT = 7460;
const CLOUD_PORT = 7461;
const PORT_STEP = 10;

/** No job runs until the engine is started. */
export async function openDemo(
  folder: Folder,
  night: DemoSettings,
  { siteJobs, program }: { program: string; siteJobs: SiteJobs },
): Promise<DemoEnvironment> {
  await ensurePrivateRedis({ stateDir: stateDir(folder) });
  const shift = PORT_STEP * (folder.number - 1);
  const simulator = await onFreePort(CLOUD_PORT + shift, (port) =>
    openSimulator({
      ...night.fleet,
      clock: Date,
      port,
      keepIn: cloudFile(folder),
    }),
  );
  writeFileSync(folder.at(ANNOUNCEMENTS_FILE), announcementMbox(night.fleet.at));
  // A mailbox that has just been written to is not read yet.
  const opening = new Date(openingOf(night.fleet.at) - 1000);
  utimesSync(folder.at(ANNOUNCEMENTS_FILE), opening, opening);
  const { installation, server } = await onFreePort(API_PORT + shift, async (apiPort) => {
    for (const [name, text] of Object.entries(
      siteFiles(folder, {
        simulator,
        apiPort,
        settings: nightSettings(folder, night, siteJobs),
      }),
    ))
      writeFileSync(folder.at(name), text, { mode: 0o600 });
    return openDaemon(folder, program);
  });
  await takeOverHistory(installation, folder, night);
  return {
    installation,
    server,
    simulator,
    mailFolder: folder.at(MAIL_FOLDER),
    async close() {
      await server.close();
      await installation.close();
      await simulator.close();
    },
  };
}

/** Lets commands such as `check-config` find the demo's daemon. Returns the function that refuses a reload. */
export async function showAsDaemon({ installation: { config } }: DemoEnvironment): Promise<() => void> {
  const settings = await takeSettingsSnapshot(config, Date.now());
  const error = 'The demo cannot reload its settings. To try your own jobs, restart it with --jobs DIR.';
  writeStatus(config.stateDir, { settings });
  return () => writeStatus(config.stateDir, { settings, reload: { beganAt: Date.now(), error } });
}

/** Does nothing in a night that has begun. */
async function takeOverHistory(
  { engine }: Installation,
  folder: Folder,
  { fleet }: DemoSettings,
): Promise<void> {
  if ((await engine.runs.list({ limit: 1 })).length > 0) return;
  const actor = { by: 'the demo', why: 'earlier nights' };
  await Promise.all(readHistory(folder).map((row) => engine.control.setRow(row, actor)));
  // Schedules count from their first tick, and tonight's runs were due when the window opened.
  await engine.cron.tick(new Date(openingOf(fleet.at) - 1000));
}

/** Opens the same as `nightshift daemon`. */
async function openDaemon(
  folder: Folder,
  program: string,
): Promise<{ installation: Installation; server: OpenServer }> {
  const logTo = { write: (line: string) => appendFileSync(folder.at('daemon.log'), line) };
  const path = folder.at('nightshift.yaml');
  const installation = await openInstallation({
    path,
    logTo,
    program: `${program} -c ${asTyped([path])}`,
  });
  const { engine, config, log } = installation;
  try {
    return { installation, server: await openServer({ engine, config, log, demoToken: TOKEN }) };
  } catch (error) {
    await installation.close();
    throw error;
  }
}

/** Opens something on this loopback port, or on any free one if it is taken. */
async function onFreePort<T>(wanted: number, open: (port: number) => Promise<T>): Promise<T> {
  try {
    return await open((await isFree(wanted)) ? wanted : await anyPort());
  } catch (error) {
    // Another process may have taken the port between the check and the opening.
    if (!messageOf(error).includes('EADDRINUSE')) throw error;
    return open(await anyPort());
  }
}

async function isFree(port: number): Promise<boolean> {
  return (await listenOnce(port)) !== undefined;
}

async function anyPort(): Promise<number> {
  return (await listenOnce(0)) ?? 0;
}

/** Listens on the port for a moment. Returns its number; undefined if it is taken. */
async function listenOnce(port: number): Promise<number | undefined> {
  const probe = net.createServer();
  try {
    await once(probe.listen(port, '127.0.0.1'), 'listening');
    return (probe.address() as net.AddressInfo).port;
  } catch {
    return undefined;
  } finally {
    await new Promise<void>((closed) => probe.close(() => closed()));
  }
}
