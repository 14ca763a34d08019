/** The channel type `webhook`: any HTTP endpoint, with a body and headers that the site can define. */
import { webUrl } from '../../config/schema-parts.ts';
import { defineChannelType } from '../channel-type.ts';
import { withLink } from '../with-link.ts';

export default defineChannelType({
  schema: (site) => webUrl(site).describe('A URL to which each notification is posted, as JSON by default'),
  // Services such as PagerDuty have one URL for everybody, and find the recipient in the request.
  destination: (url, { body, headers = {} }) =>
    [url.reveal(), JSON.stringify(body), ...Object.values(headers).map((value) => value.reveal())].join(''),
  request(url, message, { body, secret, contentType, headers = {} }) {
    const revealed = Object.entries(headers).map(
      ([name, value]) => [name.toLowerCase(), value.reveal()] as const,
    );
    return {
      url: url.reveal(),
      secret: secret?.reveal(),
      headers: { ...(contentType && { 'content-type': contentType }), ...Object.fromEntries(revealed) },
      body: body ?? withLink(message, message.url),
    };
  },
});
