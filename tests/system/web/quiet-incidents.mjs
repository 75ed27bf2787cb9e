// Three incidents of a shop, none of which is a burst of events: two of six hosts leak connections, one route is
// slow, and one country is silent. Each has the alert that finds it, and the view of Now that shows it.

import { randomOf } from './shop.mjs';

const hosts = ['web-1', 'web-2', 'web-3', 'web-4', 'web-5', 'web-6'];
const routes = ['/', '/product', '/search', '/cart'];
const countries = ['BR', 'DE', 'IN', 'US', 'US'];
const edges = { BR: 'gru', DE: 'fra', IN: 'bom', US: 'iad' };
/** The release comes so many seconds before its effect. */
const lead = 120;

export const incidents = {
  leak: {
    age: 1200,
    releasedOn: ['web-2', 'web-5'],
    strike(request, since, random) {
      if (request.version === '2.14.0' && random() < Math.min(0.3, 0.04 + since / 5000)) request.status = 504;
      return request;
    },
    alert: {
      sql: `SELECT host, avg((status >= 500)::int) AS error_share FROM events
WHERE type = 'http' AND time > '-2m' GROUP BY host HAVING avg((status >= 500)::int) > 0.05`,
    },
    view: 'q=type:http',
  },
  slow: {
    age: 540,
    releasedOn: hosts,
    strike: (request) =>
      request.route === '/search' ? { ...request, duration_ms: request.duration_ms * 9 } : request,
    alert: { anomalies: { bucket: 'events', where: "type = 'http'", by: 'route' } },
    view: 'q=type:http',
  },
  silent: {
    age: 420,
    releasedOn: [],
    strike: (request) => (request.country === 'BR' ? null : request),
    alert: {
      sql: `SELECT country, count(*) FILTER (WHERE time > '-1m') AS requests FROM events
WHERE type = 'http' AND time > '-30m' GROUP BY country HAVING count(*) FILTER (WHERE time > '-1m') < 40`,
    },
    view: 'by=country',
  },
};

/** The events of a second. They depend only on the time since `start`. */
export function eventsDuring({ releasedOn, strike }, second, start) {
  const since = second - start;
  const random = randomOf(since);
  const one = (list) => list[Math.floor(random() * list.length)];
  const events = Array.from({ length: one([9, 11, 12, 13, 15]) }, () => {
    const [host, country] = [one(hosts), one(countries)];
    const usual = {
      type: 'http',
      timestamp: second + Math.floor(random() * 1000) / 1000,
      host,
      version: since >= -lead && releasedOn.includes(host) ? '2.14.0' : '2.13.2',
      route: one(routes),
      status: random() < 0.002 ? 500 : 200,
      duration_ms: Math.round(30 * 4 ** ((random() + random() + random()) / 2)),
      country,
      edge: edges[country],
      platform: one(['web', 'web', 'ios', 'android']),
    };
    const request = since >= 0 ? strike(usual, since, random) : usual;
    if (!request) return [];
    const shared = { timestamp: request.timestamp, host, country };
    if (request.status === 504) request.message = `no connection after ${one([5001, 5003, 5008])} ms`;
    if (random() < 0.15) return [request, { type: 'login', ...shared }];
    return request.route === '/cart' && random() < 0.4 ? [request, { type: 'order', ...shared }] : [request];
  }).flat();
  const isRelease = since === -lead && releasedOn.length > 0;
  return isRelease ? [...events, { type: 'deploy', timestamp: second, version: '2.14.0' }] : events;
}
