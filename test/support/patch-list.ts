/** A patch feed in Nightshift's own format, for the servers of a simulated cloud. */

const OPENSSL = {
  id: 'CVE-2026-1234',
  tags: ['High'],
  package: 'openssl',
  installed: '3.0.11-1',
  fixed: '3.0.15-1',
};

/** Every 20th server has an old openssl, and every 31st needs a reboot. */
export function patchList(ids: readonly string[], at: Date): string {
  const lines = ids.map((serverId, n) => ({
    serverId,
    os: 'Debian 12',
    lastReport: at.toISOString(),
    rebootRequired: n % 31 === 0,
    findings: n % 20 === 0 ? [OPENSSL] : [],
  }));
  return [...lines, { hosts: lines.length }].map((line) => `${JSON.stringify(line)}\n`).join('');
}
