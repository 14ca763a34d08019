/** Servers that run Linux, and what they experience by their own account. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { cloud } from '../../lab/support/cloud.ts';
import { note, waitUntil } from '../../lab/support/diary.ts';
import { labDir, serviceHost } from '../../lab/support/lab.ts';
import { create, type Owner } from '../../lab/support/owners.ts';
import { createFlavor, createImage } from '../support/tenants.ts';
import type { Machine } from './machines.ts';

const NETWORK = '33333333-3333-4333-8333-333333333330';
/** The default of `monitor.abortAfterSeconds`. */
export const TOLERATED_SILENCE_MS = 10_000;
const REPORT_PORT = 7000;
/**
 * An emulator inside an emulator is too slow for the kernel's measurements of its timers. It can also be too slow for
 * ACPI's table of interrupts, and the network card then gets none.
 */
export const KERNEL_OPTIONS = 'console=ttyS0 quiet no_timer_check lpj=4000000 tsc=reliable acpi=noirq';

export interface Guest {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  /** When it has reported a boot, and an orderly shutdown. */
  readonly boots: readonly number[];
  readonly shutdowns: readonly number[];
  /** When it has answered a ping. It gets one every second. */
  readonly replies: readonly number[];
}

/** Registers the guests' image and flavor, and listens for their reports. */
export async function openGuests() {
  const [imageRef, flavorRef] = [createImage({ os_command_line: KERNEL_OPTIONS }), await createFlavor(64)];
  const reports = new Map<string, number[]>();
  const timesOf = (report: string): number[] =>
    reports.get(report) ?? reports.set(report, []).get(report) ?? [];
  const listener = createServer((socket) =>
    socket
      .on('error', () => {})
      .once('data', (text) => {
        const report = `${socket.remoteAddress} has ${String(text).trim()}`;
        timesOf(report).push(Date.now());
        note(report);
        socket.end();
      }),
  );
  await once(listener.listen(REPORT_PORT, '192.0.2.1'), 'listening');
  const pings = new AbortController();
  const guests: Guest[] = [];

  async function createGuest(owner: Owner, name: string, on: Machine, group?: string): Promise<Guest> {
    const server = { name, imageRef, flavorRef, networks: [{ uuid: NETWORK }], host: serviceHost(on) };
    const hints = group === undefined ? {} : { 'os:scheduler_hints': { group } };
    const id = await create(owner, '/servers', { server, ...hints });
    const address = await waitUntil(`${name} is active`, async () => {
      const seen = await cloud.server(id);
      if (seen?.status === 'ERROR') throw new Error(`Nova could not build ${name} on ${on}.`);
      return seen?.status === 'ACTIVE' && seen.addresses?.[0];
    });
    const guest = {
      id,
      name,
      address,
      boots: timesOf(`${address} has booted`),
      shutdowns: timesOf(`${address} has shut down`),
      replies: keepPinging(address, pings.signal),
    };
    guests.push(guest);
    await waitUntil(
      `${name} answers at ${address}`,
      () => guest.boots.length > 0 && guest.replies.length > 0,
    );
    return guest;
  }

  function close(): void {
    pings.abort();
    listener.close();
    writeFileSync(join(labDir, 'log/guests.json'), JSON.stringify(guests));
  }

  return { create: createGuest, close };
}

/** The longest time without a reply since the end of its first boot, in milliseconds. A kernel answers before that. */
export function longestSilence({ replies, boots: [booted = 0] }: Guest, until: number): number {
  const times = [booted, ...replies.filter((at) => at > booted && at < until), until];
  return Math.max(...times.slice(1).map((at, index) => at - (times[index] ?? at)));
}

function keepPinging(address: string, signal: AbortSignal): number[] {
  const replies: number[] = [];
  const ping = spawn('ping', ['-n', '-D', address], { signal }).on('error', () => {});
  createInterface(ping.stdout).on('line', (line) => {
    const seconds = /^\[([\d.]+)\] \d+ bytes from/.exec(line)?.[1];
    if (seconds !== undefined) replies.push(Math.round(Number(seconds) * 1000));
  });
  return replies;
}
