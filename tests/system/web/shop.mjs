// What a small shop's events look like in any second. The same second always gives the same events, so that
// history that is loaded and events that are posted live fit together.

/** A generator of numbers in [0, 1) that depends on `seed` alone. */
export function randomOf(seed) {
  let state = (seed ^ 0x9e3779b9) >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(state ^ (state >>> 15), 1 | state);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
  };
}

const pages = ['/', '/', '/bells', '/bells/bourdon', '/bells/treble', '/cart', '/help', '/search?q=rope'];
const routes = ['/v1/cart', '/v1/stock', '/v1/price', '/v1/user'];
const browsers = ['Firefox', 'Chrome', 'Chrome', 'Safari', 'Edge'];
const countries = ['BE', 'BE', 'NL', 'DE', 'FR', 'GB', 'PL'];

/**
 * The events of a second. They depend only on the time since `trouble`, so that every run judges the same traffic.
 * @param {number} second @param {number} trouble when the bank begins to decline cards; 0: never
 */
export function eventsOf(second, trouble) {
  const time = second - trouble;
  const declining = trouble > 0 && time >= 0;
  const random = randomOf(time);
  const one = (list) => list[Math.floor(random() * list.length)];
  const many = (mean) =>
    Math.max(0, Math.round(mean + (random() + random() + random() - 1.5) * Math.sqrt(mean)));
  const wave = 1 + 0.25 * Math.sin(time / 190) + 0.12 * Math.sin(time / 47);
  const ms = (mean) => Math.round(mean * (0.4 + random() + random() ** 8 * 9) * 10) / 10;
  const events = [];
  const add = (type, subtype, rest) =>
    events.push({ type, subtype, timestamp: second + Math.floor(random() * 1000) / 1000, ...rest });

  for (let i = many(8 * wave); i > 0; --i) {
    add('web', random() < 0.7 ? 'view' : random() < 0.7 ? 'click' : 'search', {
      page: one(pages),
      ms: ms(38),
      browser: one(browsers),
      country: one(countries),
      user: 'u' + Math.floor(random() * 900),
    });
  }
  for (let i = many(5 * wave); i > 0; --i) {
    const status = random() < 0.985 ? 200 : random() < 0.7 ? 404 : 500;
    add('api', random() < 0.8 ? 'get' : 'post', {
      route: one(routes),
      status,
      ms: ms(12),
      host: 'api' + (1 + Math.floor(random() * 3)),
    });
  }
  for (let i = many(declining ? 7.5 : 1.3); i > 0; --i) {
    const declined = random() < (declining ? 0.86 : 0.06);
    add('checkout', declined ? 'declined' : 'paid', {
      id: `c${second}-${i}`,
      amount: Math.round((5 + random() ** 3 * 400) * 100) / 100,
      currency: 'EUR',
      ms: ms(declining ? 900 : 160),
      card: one(['visa', 'visa', 'mastercard', 'bancontact']),
      country: one(countries),
      ...(declined ? { reason: declining ? 'bank: no answer in 800 ms' : 'insufficient funds' } : {}),
    });
  }
  for (let i = many(0.7); i > 0; --i)
    add('login', random() < 0.9 ? 'ok' : 'failed', {
      user: 'u' + Math.floor(random() * 900),
      country: one(countries),
    });
  const inMinute = ((time % 60) + 60) % 60;
  if (inMinute < 4)
    for (let i = 0; i < 9 - 2 * inMinute; ++i)
      add('mail', 'sent', { template: one(['receipt', 'welcome', 'reminder']), ms: ms(210) });
  return events;
}
