/** `npm test` leaves out a file that has the module tag `slow`, except for its tests with the tag `quick`. */

export const ONLY_QUICK = '--tags-filter=!slow || quick';

/**
 * Vitest counts the tests that the filter leaves out as skipped. They belong to a later tier, so they are not counted.
 *
 * @param {import('./tally.js').Report | undefined} report
 * @returns {import('./tally.js').Report | undefined}
 */
export function withoutSlowTests(report) {
  const testResults = report?.testResults?.map((file) => ({
    ...file,
    assertionResults: file.assertionResults?.filter(
      ({ tags = [] }) => !tags.includes('slow') || tags.includes('quick'),
    ),
  }));
  return report && { testResults };
}
