/** An upgraded site shows every event that release 0.12.0 has shown. That release wrote `histories-0.12.0.json` from its samples. */
// @module-tag slow
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { findServers } from '../../src/modules/hypervisors/actions/servers.ts';
import {
  readHostEvents,
  readServerHistories,
} from '../../src/modules/hypervisors/outlook/history/clients/read-history.ts';
import { describeHostEvents } from '../../src/modules/hypervisors/outlook/history/describe-host-event.ts';
import { describeServerEvent } from '../../src/modules/hypervisors/outlook/history/describe-server-event.ts';
import { type DescribedEvent, toHistory } from '../../src/modules/hypervisors/outlook/history/event.ts';
import { openTestBed } from '../support/engine.ts';
import { loadUnmigrated, migrate, stepsForSample } from './migrate-sample.ts';

interface Shown {
  readonly hosts: Record<string, string[]>;
  readonly servers: Record<string, { readonly hypervisor: string; readonly events: string[] }>;
}

const SHOWN = JSON.parse(readFileSync(join(import.meta.dirname, 'histories-0.12.0.json'), 'utf8')) as Record<
  string,
  Shown
>;

/** What reads differently now. */
function inTodaysWords(line: string): string {
  return line
    .replace('closed It was closed to new servers for', 'disabled Nightshift disabled it in Nova for')
    .replace(/[\w.-]+@[\w-]+(\.[\w-]+)+/, 'its owner');
}

function linesOf(events: readonly DescribedEvent[]): string[] {
  return toHistory(events, 'UTC')!.map(({ at, code, text }) => `${at} ${code} ${text}`);
}

it.each(Object.entries(SHOWN))(
  'keeps the histories of the sample "%s"',
  async (sample, { hosts, servers }) => {
    const testBed = await openTestBed();
    onTestFinished(() => testBed.close());
    await loadUnmigrated(testBed, '0.12.0', sample);
    await migrate(testBed, await stepsForSample(testBed, '0.12.0', sample));
    const { engine } = await testBed.engine({});

    for (const [name, shown] of Object.entries(hosts)) {
      const lines = linesOf(describeHostEvents(await readHostEvents(engine, name)));
      // The details of the latest outcome were left out while they explained the present state.
      const lost = shown.map(inTodaysWords).filter((old) => !lines.some((line) => line.startsWith(old)));
      expect(lost, `${name}:\n${lines.join('\n')}`).toEqual([]);
      expect(new Set(lines).size).toBe(lines.length);
    }
    const found = (await findServers(engine.control, ({ id }) => id in servers, Infinity)).servers;
    const histories = await readServerHistories(engine, found);
    expect(
      Object.fromEntries(
        found.map(({ id, hypervisor }, i) => [
          id,
          [hypervisor, linesOf(histories[i]!.map(describeServerEvent))],
        ]),
      ),
    ).toEqual(
      Object.fromEntries(
        Object.entries(servers).map(([id, { hypervisor, events }]) => [
          id,
          [hypervisor, events.map(inTodaysWords)],
        ]),
      ),
    );
  },
);
