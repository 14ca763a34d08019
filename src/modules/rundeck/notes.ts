/** The notes that the import report shows for one job. */

/** A part of a job that cannot be converted. The message says what is missing and what to do. */
export class NotConvertible extends Error {
  override readonly name = 'NotConvertible';
}

export const NO_PROJECT =
  'project: the export does not name it, so the job would select hosts from all inventories; import it again with --project NAME';

export class ImportNotes {
  readonly converted = new Set<string>();
  /** The job runs, but the user should review these notes. */
  readonly decisions = new Set<string>();
  /** The job runs without this. */
  readonly noEquivalent = new Set<string>();
  /** The job must not run until the user has added these parts. */
  readonly missing = new Set<string>();

  /** The result of `convert`, or a `todo` in its place, which no valid job may contain. */
  attempt<T>(place: string, convert: () => T): T | { todo: string } {
    try {
      return convert();
    } catch (error) {
      if (!(error instanceof NotConvertible)) throw error;
      this.missing.add(`${place}: ${error.message}`);
      return { todo: error.message };
    }
  }
}
