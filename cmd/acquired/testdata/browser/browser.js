import { chromium } from 'playwright-core';

// onPhone reports whether the tasks are done on a narrow screen.
export const onPhone = process.env.SCREEN === 'phone';

// withPage starts the browser that $CHROMIUM names, and ends it after use has used a page of it.
export async function withPage(options, use) {
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: [
      '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost',
    ],
  });
  try {
    const page = await browser.newPage({ ...(onPhone && { viewport: { width: 390, height: 860 } }), ...options });
    page.setDefaultTimeout(120_000); // the machine may be busy
    await use(page);
  } finally {
    await browser.close();
  }
}
