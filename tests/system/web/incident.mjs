// A shop with a bad release: most checkouts of one country fail, and are logged. The events depend only on the time
// since the release, so that every run judges the same traffic.

import { randomOf } from './shop.mjs';

const countries = ['BR', 'BR', 'DE', 'DE', 'IN', 'US', 'US', 'US'];
const routes = ['/', '/search', '/cart', '/checkout', '/checkout'];
const message = 'TaxServiceError: no rate for region BR-SP\n    at rateOf (tax.js:88)';

/** @param {number} second @param {number} release its second */
export function incidentOf(second, release) {
  const released = second >= release;
  const random = randomOf(second - release);
  const one = (list) => list[Math.floor(random() * list.length)];
  return Array.from({ length: one([4, 5, 6, 7, 8]) }, (_, at) => {
    const [country, route] = [one(countries), one(routes)];
    const isHit = released && country === 'BR' && route === '/checkout' && random() < 0.85;
    const status = isHit ? 500 : random() < 0.003 ? 503 : 200;
    const shared = {
      timestamp: second + Math.floor(random() * 1000) / 1000,
      trace_id: `${second.toString(16)}${at}${Math.floor(random() * 2 ** 48).toString(16)}`,
      country,
      version: released ? '2.4.0' : '2.3.1',
    };
    const ms = Math.round(20 + 60 * random() ** 2);
    const request = {
      type: 'http',
      ...shared,
      http: { route, status },
      ms,
      host: one(['web1', 'web2', 'web3']),
    };
    if (isHit) return [request, { type: 'log', ...shared, level: 'error', message }];
    const amount = Math.round(500 + 20000 * random() ** 3) / 100;
    return route === '/checkout' && status === 200
      ? [request, { type: 'order', ...shared, amount }]
      : [request];
  }).flat();
}
