/**
 * Releases up to 0.2.0 stored why a machine needs a reboot or a restart only in words. This gives those reasons their
 * codes. The patterns quote what those releases wrote, so never reword them.
 */

import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';

/** `$1` and `$2` in a code stand for the matched groups. */
const REBOOT_SENTENCES: readonly (readonly [sentence: RegExp, code: string])[] = [
  [/^\S+ runs, (\S+) boots next$/, 'kernel:$1'],
  [/^\/run\/reboot-required(?:: (.*))?$/s, 'reboot-required:$1'],
  [/^needs-restarting asks for a reboot$/, 'needs-restarting'],
  [/^an update waits \(option updateProbe\)$/, 'update'],
  [/^requested by (.*?): (.*)$/s, 'request:$1:$2'],
  [/^up for \S+ days? \(maxUptimeDays=.*\)$/, 'uptime'],
  [/^new firmware is staged \(option firmwareProbe\)$/, 'firmware'],
];
/** Matches a semicolon only before the start of another sign, because the reason of a request may contain one too. */
const BETWEEN_SIGNS =
  /; (?=\/run\/|needs-restarting |an update waits|requested by |up for \d|new firmware is)/;

/** A boot ID has hyphens, and the ID of a unit's invocation has none. */
const REBOOT_FINGERPRINT = /^([^\s-]+-\S+) (.*)$/s;

const FUTILE_ACTIONS = 'restarts-in-vain';

type OldNeed = { readonly need?: string; readonly why: string; readonly signs?: readonly string[] };

export async function migrateSigns(data: StoredData): Promise<void> {
  await rewriteRows(data, 'rebooted-in-vain', withSigns);
  for (const table of ['hypervisors', 'controllers'])
    await rewriteRows<{ readonly answer?: OldNeed }>(data, table, (row) =>
      row.answer?.need === 'yes' ? { ...row, answer: withSigns(row.answer) } : row,
    );

  const hash = `${data.prefix}:table:${FUTILE_ACTIONS}`;
  await rewriteRows(data, FUTILE_ACTIONS, convertFingerprint);
  // The key was the machine alone, and now also names the act.
  for (const [key, fingerprint] of await readStoredRows<string>(data, FUTILE_ACTIONS)) {
    if (key.includes(' ')) continue;
    const act = REBOOT_FINGERPRINT.test(fingerprint) ? 'reboot' : 'restart';
    await data.redis.hsetnx(hash, `${key} ${act}`, JSON.stringify(fingerprint));
    await data.redis.hdel(hash, key);
  }
}

export function withSigns(need: OldNeed): OldNeed {
  return { ...need, signs: need.signs ?? readSigns(need.why) };
}

/** The fingerprint of an action of `roll-services`: the boot or the processes that it ends, and then its reasons. */
export function convertFingerprint(fingerprint: string): string {
  const [, bootId, why] = REBOOT_FINGERPRINT.exec(fingerprint) ?? [];
  if (why !== undefined) return [bootId, ...readSigns(why)].join(' ');
  return fingerprint
    .split('; ')
    .map((text) =>
      text.replace(/(\S+) was updated$/, 'updated:$1').replace(/(\S+) runs the old (.*)$/, 'replaced:$1:$2'),
    )
    .join(' ');
}

function readSigns(why: string): string[] {
  return why.split(BETWEEN_SIGNS).map((text) => {
    const sign = REBOOT_SENTENCES.find(([sentence]) => sentence.test(text));
    return sign === undefined ? text : text.replace(...sign);
  });
}
