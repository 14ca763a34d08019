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
import { declaredJobs } from '../../../core/installation/declared-jobs.ts';
import type { Fields } from '../fields.ts';
import {
  fileOf,
  formatImport,
  importFiles,
  isDraft,
  REPORT_FILE,
  SETTINGS_FILE,
  type SkippedFile,
} from '../import-files.ts';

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
        'what has no equivalent. If an essential part of a job cannot be converted, the job is written as a draft. A file that cannot be read is skipped. In both cases, the exit code is 3.',
    )
    .argument('<file...>', 'files exported from Rundeck; if jobs call each other, import them in one command')
    .option('--out <folder>', 'folder to write the jobs to', 'imported-jobs')
    .option(
      '--project <name>',
      'the name of the project in Rundeck; its jobs select hosts only from the inventory of that name. Without it, jobs that select hosts are written as drafts',
    )
    .option('--force', 'replace existing files')
    .action(async (files: string[], _: unknown, self: Command) => {
      process.exitCode = await importRundeck(files, self.optsWithGlobals<ImportOptions>());
    });
}

async function importRundeck(files: readonly string[], options: ImportOptions): Promise<number> {
  const { convertJobs } = await import('../convert-jobs.ts');
  const { out, project } = options;
  if (project !== undefined && !/^[\w+][\w.+-]*$/.test(project))
    throw new UserError(
      '--project needs the name of a Rundeck project, which consists of letters, digits and . _ + -',
    );
  const { exported, skipped } = await readExports(files);
  const jobs = convertJobs(exported, (await declaredJobs()).keys(), project);
  await writeAll(importFiles(jobs, skipped), options);
  const hasDrafts = jobs.some(isDraft);
  const terminal = terminalFor(options);
  terminal.print(
    ...formatImport(jobs, skipped),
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
    skipped,
  });
  return hasDrafts || skipped.length > 0 ? EXIT.waits : EXIT.done;
}

/** Skips the files that cannot be read. Throws `UserError` if that leaves no job. */
async function readExports(
  files: readonly string[],
): Promise<{ exported: Fields[]; skipped: SkippedFile[] }> {
  const { readExport } = await import('../read-export.ts');
  const exported: Fields[] = [];
  const skipped: SkippedFile[] = [];
  for (const file of files) {
    try {
      exported.push(...readExport(file, await readDataFile(file)));
    } catch (error) {
      if (!(error instanceof DataFileError)) throw error;
      skipped.push({ file, why: error.faults.map(({ message }) => message).join('; ') });
    }
  }
  if (exported.length > 0) return { exported, skipped };
  throw new UserError(
    [...skipped.map(({ file, why }) => `${file}: ${why}`), 'Nothing was imported.'].join('\n'),
  );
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
