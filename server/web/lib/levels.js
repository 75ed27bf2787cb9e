// The levels of log lines. Pure.

/** The values of `_level`, the worst first. */
export const levels = ['error', 'warning', 'info', 'debug', 'none'];
