/** The demo's Pakiti. Some servers report an old openssl, and half of their owners patch them on the first day. */
import http from 'node:http';
import { DAY_MS, HOUR_MS } from '../../common/time/duration.ts';
import type { World } from '../cloud/world.ts';
import { simulatePakiti } from '../pakiti.ts';
import { listenLocally } from './ports.ts';
import type { DemoTimes } from './scenario.ts';

/** This vulnerability does not exist. */
const OPENSSL = { cve: 'CVE-2026-1234', os: 'Debian 12', package: 'openssl', fixed: '3.0.15-1' };
const UNPATCHED_EVERY = 20;
const PATCHED_AFTER_MS = 8 * HOUR_MS;

export async function openPakitiSite(world: World, { zone, start }: Pick<DemoTimes, 'zone' | 'start'>) {
  const { cve, os } = OPENSSL;
  const pakiti = simulatePakiti(zone);
  pakiti.tag({ cve, tag: 'EGI-Critical', at: new Date(start - DAY_MS / 2) });
  pakiti.vulnerable(OPENSSL);
  const unpatched = Object.values(world.state.servers).filter((_, index) => index % UNPATCHED_EVERY === 0);
  const server = http.createServer((request, response) => {
    const at = new Date(world.now - HOUR_MS);
    for (const [index, { id, name }] of unpatched.entries()) {
      if (world.server(id) === undefined) continue;
      const isPatched = index % 2 === 1 && world.now > start + PATCHED_AFTER_MS;
      pakiti.report({ host: name, os, at, cves: isPatched ? [] : [cve] });
    }
    pakiti.listener(request, response);
  });
  const listening = await listenLocally(server);
  return { ...listening, url: `http://127.0.0.1:${listening.port}/pakiti` };
}
