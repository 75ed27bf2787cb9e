// Durations and times as people type them, in the forms of the command line (docs/using/READING.md). Pure.

const units = /** @type {Record<string, number>} */ ({
  ms: 0.001,
  s: 1,
  m: 60,
  h: 3600,
  d: 86400,
  w: 604800,
});
const daysAgo = /** @type {Record<string, number>} */ ({ today: 0, yesterday: 1 });
const form =
  /^(?:(today|yesterday)|(\d{4}-\d\d-\d\d))?(?:(?:^|[ t])(\d\d?):([0-5]\d)(?::([0-5]\d(?:\.\d+)?))? ?(z|utc|[+-]\d\d(?::?\d\d)?)?)?$/;

/** A duration as a node reads it: "15m", "1h30m", "1.5d". 0 if it is none. @param {string} text */
export function secondsOf(text) {
  const terms = [...text.matchAll(/(\d+\.?\d*|\.\d+) ?(ms|[smhdw]) ?/g)];
  if (terms.map(([term]) => term).join('') !== text) return 0;
  return terms.reduce((sum, [, count, unit]) => sum + Number(count) * units[unit], 0);
}

/** How long ago a relative time is: "now", "-5m", "now-1h". null for other texts. @param {string} text */
export function agoOf(text) {
  if (text === 'now') return 0;
  const [, sign, duration = ''] = /^(?:now)?([+-])(.*)$/.exec(text) ?? [];
  return Math.ceil(secondsOf(duration)) * (sign === '+' ? -1 : 1) || null;
}

/** @param {string} zone "z", "+02", or "-05:30" @returns {number} seconds ahead of UTC */
function aheadOf(zone) {
  const [, sign, hours = 0, minutes = 0] = /([+-])(\d\d):?(\d\d)?/.exec(zone) ?? [];
  return (sign === '-' ? -60 : 60) * (Number(hours) * 60 + Number(minutes));
}

/**
 * Seconds since 1970, or null if `text` is no time.
 * @param {string} text @param {number} now
 * @param {(time: number) => number} [offset] how far a time without a zone is ahead of UTC
 */
export function timeOf(text, now, offset = () => 0) {
  const clean = text.trim().toLowerCase();
  // More digits are milliseconds.
  if (/^\d{1,10}(\.\d+)?$/.test(clean)) return Number(clean);
  const ago = agoOf(clean);
  if (ago !== null) return Math.max(0, now - ago);
  const [all, word, date, hours = 0, minutes = 0, seconds = 0, zone] = form.exec(clean) ?? [];
  if (!all || Number(hours) > 23) return null;
  const ahead = zone ? () => aheadOf(zone) : offset;
  const day = date
    ? Date.parse(`${date}T00:00Z`) / 1000
    : (Math.floor((now + ahead(now)) / 86400) - (daysAgo[word] ?? 0)) * 86400;
  // Date.parse takes the 30th of February for a day of March.
  if (!(day >= 0) || (date && !new Date(day * 1000).toISOString().startsWith(date))) return null;
  const shown = day + Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
  return shown - ahead(shown - ahead(shown));
}
