/** The evidence for required fixes and for the standing rule in the API, as JSON and as CSV. */
import type { FastifyReply } from 'fastify';
import { z } from 'zod';
import type { ConsoleDownload } from '../../../core/console/visit.ts';
import { type App, ERROR_RESPONSES, type ServerContext } from '../../../core/http/context.ts';
import { readView } from '../actions/read-view.ts';
import { evidenceFiles, FixEvidenceSchema, fixEvidence } from '../outlook/required-fixes/evidence-files.ts';
import { PeriodSchema, RuleEvidenceSchema } from '../outlook/standing-rule/rule-evidence.ts';
import { findFix } from './deadlines/fix.ts';
import { findEvidence } from './deadlines/rule.ts';
import { ruleEvidenceFile } from './deadlines/rule-evidence-file.ts';

const params = z.object({
  id: z.string().describe('The name of the fix in the configuration, such as CVE-2026-1234'),
});

const CSV_TABLE = {
  description: 'The table as a CSV file, in UTF-8 with a byte order mark',
  content: { 'text/csv': { schema: z.string() } },
};

export default function addRoutes(app: App, context: ServerContext): void {
  addFixRoutes(app, context);
  addRuleRoutes(app, context);
}

function sendFile(reply: FastifyReply, { fileName, type, content }: Required<ConsoleDownload>) {
  return reply.type(type).header('content-disposition', `attachment; filename="${fileName}"`).send(content);
}

function addRuleRoutes(app: App, { engine, config, ask }: ServerContext): void {
  const read = (period: z.output<typeof PeriodSchema>) =>
    ask(async () =>
      findEvidence(engine.control, await readView(engine, { config, now: engine.clock.now() }), period),
    );
  const json = {
    operationId: 'patchEvidence',
    summary: 'Show the evidence for patchWithin in a period, with one row for each machine and update',
    querystring: PeriodSchema,
    response: { 200: RuleEvidenceSchema, ...ERROR_RESPONSES },
  };
  app.get('/api/v1/security-updates/evidence', { schema: json }, async (request, reply: FastifyReply) => {
    const { content } = ruleEvidenceFile(await read(request.query), 'json');
    return reply.type('application/json; charset=utf-8').send(content);
  });

  const csv = {
    operationId: 'patchEvidenceCsv',
    summary: 'Download the evidence for patchWithin as CSV',
    querystring: PeriodSchema,
    response: { 200: CSV_TABLE, ...ERROR_RESPONSES },
  };
  app.get('/api/v1/security-updates/evidence.csv', { schema: csv }, async (request, reply) =>
    sendFile(reply, ruleEvidenceFile(await read(request.query), 'csv')),
  );
}

function addFixRoutes(app: App, { engine, config, ask }: ServerContext): void {
  const read = async (id: string) =>
    findFix((await ask(() => readView(engine, { config, now: engine.clock.now() }))).fixes, id);
  const json = {
    operationId: 'fixEvidence',
    summary: 'Show the evidence for a required fix, with one row for each machine',
    params,
    response: { 200: FixEvidenceSchema, ...ERROR_RESPONSES },
  };
  app.get('/api/v1/fixes/:id/evidence', { schema: json }, (request) =>
    read(request.params.id).then(fixEvidence),
  );

  const csv = {
    operationId: 'fixEvidenceCsv',
    summary: 'Download the evidence for a required fix as CSV',
    params,
    response: { 200: CSV_TABLE, ...ERROR_RESPONSES },
  };
  app.get('/api/v1/fixes/:id/evidence.csv', { schema: csv }, async (request, reply) =>
    sendFile(reply, evidenceFiles(await read(request.params.id)).csv),
  );
}
