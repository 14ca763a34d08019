/** OpenAPI document, generated from the schemas of the routes. */
import swagger from '@fastify/swagger';
import { createJsonSchemaTransform, createJsonSchemaTransformObject } from 'fastify-type-provider-zod';
import { z } from 'zod';
import { version } from '../engine/version.ts';
import { type App, ERROR_RESPONSES } from './context.ts';

const DESCRIPTION = `Start, inspect and control the maintenance jobs of an OpenStack cloud.

Every request needs a token (\`Authorization: Bearer …\`). A read-only token allows GET requests. A token with the operate
permission also allows changes, to all jobs or only to the listed jobs. Errors are returned as application/problem+json.`;

const zodToJsonConfig = {
  /** Omits what would bind clients to this version: that no other fields exist, and the range of integers. */
  override({
    zodSchema,
    jsonSchema,
  }: {
    zodSchema: z.core.$ZodTypes;
    jsonSchema: z.core.JSONSchema.BaseSchema;
  }) {
    const { def } = zodSchema._zod;
    if (def.type === 'object' && def.catchall === undefined) delete jsonSchema.additionalProperties;
    if (jsonSchema.minimum === Number.MIN_SAFE_INTEGER) delete jsonSchema.minimum;
    if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum;
  },
};
const toComponents = createJsonSchemaTransformObject({ zodToJsonConfig });

/** Registers the generator; it includes all routes that are declared afterwards. */
export async function registerOpenApi(app: App, publicUrl: string | undefined): Promise<void> {
  await app.register(swagger, {
    openapi: {
      openapi: '3.1.0',
      info: { title: 'Nightshift', version: version(), description: DESCRIPTION },
      ...(publicUrl !== undefined && { servers: [{ url: publicUrl }] }),
      components: { securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
      security: [{ token: [] }],
    },
    transform: createJsonSchemaTransform({ zodToJsonConfig }),
    transformObject: (document) => withoutUnused(toComponents(document)),
  });
}

/** Adds the route of the document; all other routes must be declared before. */
export function addOpenApiRoute(app: App): void {
  app.route({
    method: 'GET',
    url: '/api/openapi.json',
    config: { filtersJobs: true },
    schema: {
      operationId: 'describe',
      summary: 'Get the OpenAPI description of this API',
      response: { 200: z.record(z.string(), z.unknown()).describe('OpenAPI 3.1'), ...ERROR_RESPONSES },
    },
    handler: () => app.swagger() as unknown as Record<string, unknown>,
  });
}

/** Removes unused schemas: each is generated twice, for requests and for responses, and most are used only once. */
function withoutUnused(document: ReturnType<typeof toComponents>): typeof document {
  if (!('components' in document)) return document;
  const { schemas = {}, ...components } = document.components ?? {};
  const kept: Record<string, object> = { ...schemas };
  for (;;) {
    const text = JSON.stringify({ ...document, components: kept });
    const unused = Object.keys(kept).filter((name) => !text.includes(`"#/components/schemas/${name}"`));
    if (unused.length === 0) break;
    for (const name of unused) delete kept[name];
  }
  return { ...document, components: { ...components, schemas: kept } } as typeof document;
}
