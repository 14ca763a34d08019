/** The option `owners` is on unless it is turned off, and stays as it is wherever options are read again. */
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { issuesOf, zodMessage } from '../../../../src/common/validation-messages.ts';
import { jsonSchemaOf, needsYaml, valuesOf } from '../../../../src/core/actions/job-options.ts';
import { inheritedRules } from '../../../../src/modules/hypervisors/options/inherited-rules.ts';
import { ownerSettings } from '../../../../src/modules/hypervisors/options/owner-options.ts';

const Options = z.strictObject(ownerSettings);

describe('the option owners', () => {
  it('notifies owners by default, and permits no restart', () => {
    expect(Options.parse({}).owners).toMatchObject({ noticeHours: 48, ask: false, otherwise: 'give-back' });
  });

  it('stays off when it is stored and read again, and in a job that inherits it', () => {
    const stored = JSON.stringify(Options.parse({ owners: false }));

    expect(Options.parse(JSON.parse(stored))).toEqual({ owners: false });
    expect(inheritedRules({ owners: false }, ['owners'])).toEqual({ owners: false });
  });

  it('can be typed in both forms', () => {
    expect(valuesOf({ owners: ['false'] }, Options)).toEqual({ owners: false });
    expect(valuesOf({ owners: ['{ ask: true }'] }, Options)).toEqual({ owners: { ask: true } });
    expect(needsYaml(jsonSchemaOf(Options).properties?.owners)).toBe(true);
  });

  it.each<[unknown, string, string]>([
    [true, 'owners', 'or false'],
    [null, 'owners', 'or false'],
    [{ aks: true }, 'owners.aks', 'did you mean `ask`'],
    [{ otherwise: 'restrat' }, 'owners.otherwise', 'did you mean `restart`'],
    [{ reminderDays: 20 }, 'owners.reminderDays', 'less than deadlineDays'],
  ])('names the mistake in %j', (owners, path, message) => {
    const faults = issuesOf(Options.safeParse({ owners }, { error: zodMessage }).error);

    expect(faults).toEqual([{ path: path.split('.'), message: expect.stringContaining(message) }]);
  });
});
