/** `nightshift import rundeck`: converts exports to job files. It runs nothing, and overwrites files only with --force. */
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Command } from 'commander';
import { DataFileError } from '../../../common/data-file.ts';
import { messageOf } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { UserError } from '../../../common/user-error.ts';
import { type GlobalOptions, terminalFor } from '../../../core/cli/command-context.ts';
import { EXIT } from '../../../core/cli/exit-codes.ts';
import { readDataFile } from '../../../core/installation/data-files.ts';
import { ownJobs } from '../../../core/installation/jobs.ts';
import type { Fields } from '../fields.ts';
import { fileOf, formatImport, importFiles, isDraft, REPORT_FILE, SETTINGS_FILE } from '../import-files.ts';

interface ImportOptions extends GlobalOptions {
  readonly out: string;
  readonly force?: true;
  readonly project?: string;
}

export function defineImport(command: Command): void {
  command
    .description('Converts jobs from another job runner to YAML jobs.')
    .command('rundeck')
    .summary('convert Rundeck job exports')
    .description(
      'Converts Rundeck job exports in YAML, XML or JSON. The report lists what was converted, what you need to review and ' +
        'what has no equivalent. If an essential part of a job cannot be converted, the job is written as a draft and the exit code is 3.',
    )
    .argument('<file...>', 'files exported from Rundeck; if jobs call each other, import them in one command')
    .option('--out <folder>', 'folder to write the jobs to', 'imported-jobs')
    .option('--project <name>', 'the name of the project in Rundeck, for jobs that use ${job.project}')
    .option('--force', 'replace existing files')
    .action(async (files: string[], _: unknown, self: Command) => {
      process.exitCode = await importRundeck(files, self.optsWithGlobals<ImportOptions>());
    });
}

async function importRundeck(files: readonly string[], options: ImportOptions): Promise<number> {
  const { convertJobs } = await import('../convert-jobs.ts');
  const { out } = options;
  const jobs = convertJobs(await readExports(files), (await ownJobs()).keys(), options.project);
  await writeAll(importFiles(jobs), options);
  const hasDrafts = jobs.some(isDraft);
  const terminal = terminalFor(options);
  terminal.print(
    ...formatImport(jobs),
    `This report is saved in ${join(out, REPORT_FILE)}. Next steps:`,
    ...(hasDrafts ? ['  Add the missing parts to each draft, and remove .draft from its file name.'] : []),
    `  Try the jobs on simulated hosts: nightshift drill --jobs ${out}`,
    `  Move the jobs to jobsDir, and merge ${join(out, SETTINGS_FILE)} into your configuration.`,
  );
  terminal.json({
    jobs: jobs.map((job) => ({
      name: job.name,
      original: job.original,
      file: join(out, fileOf(job)),
      converted: [...job.notes.converted],
      missing: [...job.notes.missing],
      decisions: [...job.notes.decisions],
      noEquivalent: [...job.notes.noEquivalent],
    })),
  });
  return hasDrafts ? EXIT.waits : EXIT.done;
}

/** Reports all unreadable files at once. */
async function readExports(files: readonly string[]): Promise<Fields[]> {
  const { readExport } = await import('../read-export.ts');
  const jobs: Fields[] = [];
  const faults: string[] = [];
  for (const file of files) {
    try {
      jobs.push(...readExport(file, await readDataFile(file)));
    } catch (error) {
      if (!(error instanceof DataFileError)) throw error;
      faults.push(...error.faults.map(({ message }) => `${file}: ${message}`));
    }
  }
  if (faults.length > 0) throw new UserError([...faults, 'Nothing was imported.'].join('\n'));
  return jobs;
}

async function writeAll(files: ReadonlyMap<string, string>, { out, force }: ImportOptions): Promise<void> {
  const existing = [...files.keys()].filter((file) => existsSync(join(out, file)));
  if (existing.length > 0 && !force)
    throw new UserError(
      `Nothing was written, because ${out} already contains ${formatList(existing, 3)}. Choose another folder with --out, or add --force to overwrite.`,
    );
  try {
    for (const [file, text] of files) {
      await mkdir(dirname(join(out, file)), { recursive: true });
      await writeFile(join(out, file), text);
    }
  } catch (error) {
    throw new UserError(`Cannot write to ${out}: ${messageOf(error)}`);
  }
}
