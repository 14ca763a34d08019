/** Exemptions granted by operators: parsing their subject, a stable key, and their end. */
import { describe, expect, it } from 'vitest';
import {
  exemptionKey,
  exemptSubjectFrom,
  isEnded,
} from '../../../../src/modules/patching/policy/exempting.ts';

const UUID = '3f2a0000-0000-4000-8000-000000000001';
const PROJECT = 'a'.repeat(32);
const KNOWN = [
  { id: UUID, name: 'web', projectId: PROJECT },
  { id: 'id-of-db-1', name: 'db', projectId: 'beta' },
  { id: 'id-of-db-2', name: 'db', projectId: 'beta' },
];

describe('the subject of an exemption', () => {
  it.each([
    { words: ['cve-2026-1'], subject: { cve: 'CVE-2026-1' } },
    { words: ['CVE-2026-1'], subject: { cve: 'CVE-2026-1' } },
    { words: ['RHSA-2026:0123'], subject: { cve: 'RHSA-2026:0123' } },
    { words: ['reboot-required'], subject: { cve: 'reboot-required' } },
    { words: [UUID.toUpperCase()], subject: { server: UUID } },
    { words: ['b'.repeat(32)], subject: { project: 'b'.repeat(32) } },
    { words: ['web'], subject: { server: UUID } },
    { words: ['id-of-db-1'], subject: { server: 'id-of-db-1' } },
    { words: ['beta'], subject: { project: 'beta' } },
    { words: [`image:${UUID}`], subject: { image: UUID } },
    { words: ['web', 'CVE-2026-1'], subject: { server: UUID, cve: 'CVE-2026-1' } },
  ])('reads the arguments $words as an exemption for $subject', ({ words, subject }) => {
    expect(exemptSubjectFrom(words, KNOWN)).toEqual(subject);
  });

  it('rejects ambiguous exemption arguments, and reports all errors together', () => {
    expect(exemptSubjectFrom(['db', 'wep', 'lab-1', 'web', 'server:x'], KNOWN)).toEqual({
      faults: [
        'db: 2 servers have this name: id-of-db-1 and id-of-db-2',
        expect.stringContaining('No server with findings has the name wep. Did you mean web?'),
        expect.stringContaining('No server with findings has the name lab-1'),
        `server:x: ${UUID} is already given as the server; an exemption can have only one`,
      ],
    });
  });

  it('gives an exemption the same key regardless of the order of its arguments', () => {
    const orders = [
      ['web', 'CVE-2026-1'],
      ['CVE-2026-1', 'web'],
    ].map((words) => exemptSubjectFrom(words, KNOWN));

    expect(orders.flatMap((one) => ('faults' in one ? [] : [exemptionKey(one)]))).toEqual([
      `server ${UUID} cve CVE-2026-1`,
      `server ${UUID} cve CVE-2026-1`,
    ]);
  });

  it('treats an exemption as ended after its end date, or after an operator ends it', () => {
    const exemption = { server: UUID, reason: 'x', approvedBy: 'kim', until: '2026-11-27T17:00:00.000Z' };
    const row = { exemption, at: '2026-11-20T09:00:00.000Z' };
    const ended = { by: 'kim', why: 'x', at: '2026-11-21T09:00:00.000Z' };

    expect(isEnded(row, new Date('2026-11-27T16:59:00Z'))).toBe(false);
    expect(isEnded(row, new Date('2026-11-27T17:00:00Z'))).toBe(true);
    expect(isEnded({ ...row, ended }, new Date('2026-11-22T09:00:00Z'))).toBe(true);
  });
});
