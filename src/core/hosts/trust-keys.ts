/** Lets a person confirm the unknown host keys of many hosts at once. A key that has changed is never offered. */
import type { HostStatus } from './list-hosts.ts';
import { listedAs, type NewHostKey } from './ssh/known-hosts.ts';

interface KeyConfirmation<Host> {
  /** Logs in to the hosts, and returns their results in the same order. */
  readonly test: (hosts: readonly Host[]) => Promise<HostStatus[]>;
  /** Returns those of the keys that are to be trusted. */
  readonly confirm: (keys: readonly NewHostKey[]) => Promise<readonly NewHostKey[]>;
  readonly trust: (keys: readonly NewHostKey[]) => Promise<void>;
  readonly warn: (message: string) => void;
}

/**
 * Returns the final result of each host. The hosts behind an unknown jump host show their keys only once it is trusted,
 * so they get a question of their own.
 */
export async function testAndTrust<Host>(
  hosts: readonly Host[],
  { test, confirm, trust, warn }: KeyConfirmation<Host>,
): Promise<HostStatus[]> {
  const results = await test(hosts);
  const seenNames = new Set<string>();
  for (;;) {
    const unknown = results.flatMap(({ newKey }) =>
      newKey && !seenNames.has(listedAs(newKey)) ? newKey : [],
    );
    const offered: NewHostKey[] = [];
    for (const [name, keys] of Map.groupBy(unknown, listedAs)) {
      seenNames.add(name);
      if (new Set(keys.map(({ line }) => line)).size === 1) offered.push(keys[0]!);
      else warn(`No key was added for ${name}, because it has presented several different keys.`);
    }
    const confirmed = offered.length === 0 ? [] : await confirm(offered);
    if (confirmed.length === 0) return results;
    await trust(confirmed);

    const lines = new Set(confirmed.map(({ line }) => line));
    const affected = results.flatMap(({ newKey }, index) => (newKey && lines.has(newKey.line) ? index : []));
    const again = await test(affected.map((index) => hosts[index]!));
    for (const [position, index] of affected.entries()) results[index] = again[position]!;
  }
}

/** The answer `yes` chooses all keys, and pasted fingerprints choose theirs. Anything else chooses none. */
export function chooseKeys(keys: readonly NewHostKey[], answer: string): readonly NewHostKey[] {
  if (answer.trim() === 'yes') return keys;
  const words = answer.trim().split(/[\s,]+/);
  // In "all but SHA256:…", the fingerprint is not one to trust.
  if (!words.every((word) => word.startsWith('SHA256:'))) return [];
  return keys.filter(({ fingerprint }) => words.includes(fingerprint));
}
