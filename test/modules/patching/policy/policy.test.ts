/** The patch policy's schema: defaults, stable reparsing, and all errors of an invalid policy. */
import { describe, expect, it } from 'vitest';
import { formatPath, issuesOf, zodMessage } from '../../../../src/common/validation-messages.ts';
import { PolicySchema, rulesOf, workingTimeOf } from '../../../../src/modules/patching/policy/policy.ts';

const faults = (policy: unknown) =>
  issuesOf(PolicySchema.safeParse(policy, { error: zodMessage }).error).map(
    ({ path, message }) => `${formatPath(path)}: ${message}`,
  );

const exemption = { server: 'a', reason: 'vendor', approvedBy: 'kim', until: '2026-12-31' };

describe('the policy', () => {
  it('provides a default for every policy setting', () => {
    const policy = PolicySchema.parse({});

    expect(rulesOf(policy)[0]).toEqual({
      match: { tags: ['EGI-Critical'] },
      grace: '7d',
      clockStart: 'advisory',
      remind: 'daily',
      critical: true,
    });
    expect(policy).toMatchObject({
      minServerAge: '7d',
      resolve: { afterCompletePolls: 2 },
      workday: { from: '09:00', to: '17:00' },
      escalation: [{ at: 'first', to: ['owner'] }, { at: '-2d' }, { at: '+0d' }, { at: '+3d' }],
    });
  });

  it('returns the same policy when a parsed policy is parsed again', () => {
    const once = PolicySchema.parse({ holidays: ['2026-12-24..2027-01-02'], exemptions: [exemption] });

    expect(PolicySchema.parse(once)).toEqual(once);
  });

  it.each([
    {
      policy: { timezone: 'Europe/Londn' },
      fault: 'timezone: "Europe/Londn" is not a known time zone, did you mean `Europe/London`?',
    },
    {
      policy: { minServerAge: 7 },
      fault: 'minServerAge: "7" is not a valid duration (30s, 5m, 12h, 7d or 2w)',
    },
    {
      policy: { workday: { from: '18:00' } },
      fault: 'workday: `to` (17:00) must be later than `from` (18:00)',
    },
    {
      policy: { workday: { to: '24:00' } },
      fault: 'workday.to: "24:00" is not a valid time of day (00:00–23:59)',
    },
    { policy: { workingDays: [] }, fault: 'workingDays: is empty' },
    {
      policy: { holidays: ['2027-02-29'] },
      fault:
        'holidays[0]: "2027-02-29" is not a valid day or range of days (2026-12-24 or 2026-12-24..2027-01-02)',
    },
    { policy: { rules: [] }, fault: 'rules: is empty' },
    { policy: { rules: [{ match: {} }] }, fault: 'rules[0].grace: is missing' },
    {
      policy: { rules: [{ match: {}, grace: '0d' }] },
      fault: 'rules[0].grace: "0d" is not a valid number of days (7d, 2w, or 5wd for working days)',
    },
    {
      policy: { rules: [{ match: { tag: ['x'] }, grace: '1d' }] },
      fault: 'rules[0].match.tag: unknown key, did you mean `tags`?',
    },
    {
      policy: { rules: [{ match: { scoreMin: 11 }, grace: '1d' }] },
      fault: 'rules[0].match.scoreMin: 11 is too large: it must be at most 10',
    },
    {
      policy: { rules: [{ match: { severity: ['hihg'] }, grace: '1d' }] },
      fault:
        'rules[0].match.severity[0]: "hihg" is not one of critical, high, medium, low, unknown, did you mean `high`?',
    },
    {
      policy: { minServerAge: '7' },
      fault: 'minServerAge: "7" is not a valid duration (30s, 5m, 12h, 7d or 2w)',
    },
    {
      policy: { escalation: [{ at: '2d', to: ['owner'] }] },
      fault:
        'escalation[0].at: "2d" must be "first" or a number of days relative to the due date (-2d, +0d, +3wd)',
    },
    {
      policy: { escalation: [{ at: 'first', to: ['owner'], propose: ['delete'] }] },
      fault: 'escalation[0].propose[0]: "delete" is not one of lock, shelve, networkOff, reboot',
    },
    {
      policy: { resolve: { afterCompletePolls: 0 } },
      fault: 'resolve.afterCompletePolls: 0 is too small: it must be at least 1',
    },
    { policy: { quietHours: { from: '18:00' } }, fault: 'quietHours.to: is missing' },
  ])('rejects an invalid policy with the message: $fault', ({ policy, fault }) => {
    expect(faults(policy)).toEqual([fault]);
  });

  it('reports a missing end date, reason, approver and subject of an exemption together', () => {
    expect(faults({ exemptions: [{ cve: 'CVE-2026-1', reason: ' ' }] })).toEqual([
      'exemptions[0].reason: is empty',
      'exemptions[0].approvedBy: is missing',
      'exemptions[0].until: is missing',
    ]);
    expect(faults({ exemptions: [{ ...exemption, server: undefined }] })).toEqual([
      'exemptions[0].server: is missing; an exemption needs at least one of server, project, image or cve',
    ]);
  });

  it.each(['never', '3d', '2026-02-30', '2026-12-31T25:00', ''])(
    'rejects "%s" as the end date of an exemption',
    (until) => {
      expect(faults({ exemptions: [{ ...exemption, until }] })).toEqual([
        `exemptions[0].until: ${JSON.stringify(until)} is not a valid end date; use 2026-12-31 (inclusive), 2026-12-31T17:00 or 2026-12-31T17:00Z`,
      ]);
    },
  );
});

describe('workingTimeOf', () => {
  it('uses the top-level time zone if the policy sets none', () => {
    const holidays = ['2026-12-25', '2026-12-28..2026-12-29'];

    expect(workingTimeOf(PolicySchema.parse({ holidays }), 'Europe/Oslo')).toMatchObject({
      zone: 'Europe/Oslo',
      holidays: [
        { from: '2026-12-25', to: '2026-12-25' },
        { from: '2026-12-28', to: '2026-12-29' },
      ],
    });
    expect(workingTimeOf(PolicySchema.parse({ timezone: 'UTC' }), 'Europe/Oslo').zone).toBe('UTC');
  });
});
