/**
 * Writes what this release leaves of an installation, for the tests of every later one:
 *
 *   node test/stored/write-sample.ts RELEASE COMMIT
 *
 * RELEASE is a version such as 0.3.0. The sources must be those of COMMIT.
 */
import '../../src/use-modules.ts';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ownJobs, siteJobs } from '../../src/core/installation/jobs.ts';
import { openTestBed, type TestBed } from '../support/engine.ts';
import { openCloudSite } from './cloud-site.ts';
import { type Installation, openInstallation, PREFIX, type Site } from './installation.ts';
import { openMaintenanceSite } from './maintenance-site.ts';
import { type MortalEngine, openMortalEngine, type Unfinished, workAndDie } from './mortal-engine.ts';
import { beginLast, loseKeys, playCloud, UNFINISHED } from './play-cloud.ts';
import { openStoryFleet, playHosts } from './play-hosts.ts';
import { openLifeSite, playLife } from './play-life.ts';
import { beginReset, playMaintenance, RESET } from './play-maintenance.ts';
import { beginReturn, playOrphan } from './play-orphan.ts';
import { openOutageSite, playOutage } from './play-outage.ts';
import {
  beginCheck,
  CHECK,
  playLostPort,
  playRejection,
  playRule,
  playSlowBoot,
  playUntilShutdown,
} from './play-rule.ts';
import { beginWatch, playUpdates, WATCH } from './play-updates.ts';
import { openRuleSite } from './rule-site.ts';
import { dumpFolder, dumpObject, dumpRedis } from './sample.ts';
import { openUpdatesSite } from './updates-site.ts';

interface Scene<S> {
  readonly testBed: TestBed;
  readonly site: S;
}

const HERE = import.meta.dirname;
const [release = '', revision = ''] = process.argv.slice(2);
if (!/^\d+\.\d+\.\d+$/.test(release) || revision === '')
  throw new Error('name the release and its commit: node test/stored/write-sample.ts 0.3.0 COMMIT');
const git = (...args: string[]) => execFileSync('git', args, { cwd: HERE, encoding: 'utf8' }).trim();
const commit = git('rev-parse', `${revision}^{commit}`);
const changed = git('diff', '--stat', commit, '--', ':/src', ':/jobs', ':/config');
if (changed !== '') throw new Error(`the sources are not those of ${commit}:\n${changed}`);

const jobs = new Map([...(await ownJobs()), ...(await siteJobs(join(HERE, 'jobs')))]);

if (isMissing('cloud')) {
  const cloud = { testBed: await openTestBed(), site: await openCloudSite() };
  await loseKeys(cloud.testBed, cloud.site, jobs);
  await play(cloud, playCloud);
  await store('cloud', cloud, { unfinished: UNFINISHED, begin: beginLast });
}
if (isMissing('updates')) {
  const updates = { testBed: await openTestBed(), site: await openUpdatesSite() };
  await play(updates, playUpdates);
  await store('updates', updates, { unfinished: [WATCH], begin: beginWatch });
}
if (isMissing('maintenance')) {
  const maintenance = { testBed: await openTestBed(), site: await openMaintenanceSite() };
  await play(maintenance, playMaintenance);
  await store('maintenance', maintenance, { unfinished: [RESET], begin: beginReset });
}
if (isMissing('orphan')) {
  const orphan = { testBed: await openTestBed(), site: await openMaintenanceSite() };
  await play(orphan, (installation) => playOrphan(installation, orphan.testBed.stateDir));
  await store('orphan', orphan, { unfinished: [], begin: beginReturn });
}
if (isMissing('rule')) {
  const rule = { testBed: await openTestBed(), site: await openRuleSite() };
  await play(rule, playRule);
  await store('rule', rule, { unfinished: [CHECK], begin: beginCheck });
}
if (isMissing('outage')) {
  const outage = { testBed: await openTestBed(), site: await openOutageSite() };
  await play(outage, playOutage);
  await store('outage', outage, { unfinished: [], begin: async () => {} });
}
if (isMissing('life')) {
  const life = { testBed: await openTestBed(), site: await openLifeSite() };
  await play(life, playLife);
  await store('life', life, { unfinished: [], begin: async () => {} });
}
const stories = {
  shutdown: playUntilShutdown,
  'slow-boot': playSlowBoot,
  'lost-port': playLostPort,
  rejected: playRejection,
};
for (const [name, story] of Object.entries(stories)) {
  if (!isMissing(name)) continue;
  const scene = { testBed: await openTestBed(), site: await openRuleSite() };
  await play(scene, story);
  await store(name, scene, { unfinished: [], begin: async () => {} });
}
if (isMissing('hosts')) {
  const testBed = await openTestBed();
  const fleet = await openStoryFleet(testBed);
  const played = await playHosts(fleet);
  await fleet.engine.close();
  await write('hosts', testBed, dumpObject({ at: Date.now(), ...played }));
}
// What was killed in the middle of its work would never let go.
process.exit(0);

/** A part of a sample that exists is never written again. */
function isMissing(name: string): boolean {
  return !existsSync(join(HERE, release, name));
}

async function play<S extends Site>(
  { testBed, site }: Scene<S>,
  played: (installation: Installation, site: S) => Promise<void>,
): Promise<void> {
  const installation = await openInstallation(testBed, site, jobs);
  await played(installation, site);
  await installation.engine.close();
}

/** The next daemon is killed while `unfinished` is on its way; what is there then is the sample. */
async function store<S extends Site & { keep(): string; close(): void | Promise<void> }>(
  name: string,
  { testBed, site }: Scene<S>,
  last: { unfinished: readonly Unfinished[]; begin: (engine: MortalEngine, site: S) => Promise<void> },
): Promise<void> {
  const redis = testBed.redis.connect();
  const engine = await openMortalEngine(testBed, site, { jobs, unfinished: last.unfinished });
  await last.begin(engine, site);
  await workAndDie(engine, { redis, unfinished: last.unfinished.length });
  redis.disconnect();
  await write(name, testBed, site.keep());
  await site.close();
}

async function write(name: string, testBed: TestBed, site: string): Promise<void> {
  const redis = testBed.redis.connect();
  const dir = join(HERE, release, name);
  mkdirSync(dir, { recursive: true });
  const files = {
    'about.json': `${JSON.stringify({ commit, writtenAt: new Date() }, null, 2)}\n`,
    'redis.jsonl': await dumpRedis(redis, PREFIX),
    'state.jsonl': dumpFolder(testBed.stateDir, (path) => !path.startsWith('redis/')),
    'site.jsonl': site,
  };
  for (const [file, text] of Object.entries(files)) writeFileSync(join(dir, file), text);
  redis.disconnect();
  await testBed.close();
}
