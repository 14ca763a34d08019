/** `nightshift schema`: a JSON Schema with which editors complete and check job files or the configuration. */
import type { Command } from 'commander';
import { UserError } from '../../../common/user-error.ts';
import type { GlobalOptions } from '../command-context.ts';

export function defineSchema(command: Command): void {
  command
    .description(
      'Prints the JSON Schema of YAML jobs (job) or of the configuration (config), for use in editors. The schema of the configuration includes your own jobs, so generate it again after you add a job.',
    )
    .addHelpText('after', '\nExample: nightshift schema job > job.schema.json')
    .action(async (kind: string, _: unknown, self: Command) => {
      if (kind !== 'job' && kind !== 'config')
        throw new UserError(`There is no schema "${kind}"; choose job or config.`);
      const { configJsonSchema, jobJsonSchema } = await import('../../installation/json-schemas.ts');
      const schema =
        kind === 'job'
          ? jobJsonSchema()
          : await configJsonSchema(self.optsWithGlobals<GlobalOptions>().config);
      process.stdout.write(`${JSON.stringify(schema, null, 2)}\n`);
    });
}
