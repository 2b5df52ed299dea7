import { setTimeout } from 'node:timers/promises';

const patience = 180_000; // the machine may be busy

// eventually repeats a check until it does not throw, and returns its result. It is for what
// another process is about to do.
export async function eventually(check) {
  for (const deadline = Date.now() + patience; ; await setTimeout(500)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) {
        throw error;
      }
    }
  }
}
