// A headless Chromium with the packages of package.json.

import { createRequire } from 'node:module';

/** `tests/system/web/install` puts them there. */
export const require = createRequire(new URL('../../../build/web-tools/', import.meta.url));

/** Without these flags it asks hosts of its makers. */
const quiet = ['quic', 'background-networking', 'component-update', 'sync'].map((one) => `--disable-${one}`);

export const launch = (...words) =>
  require('playwright-core').chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: [...quiet, '--no-first-run', ...words],
  });
