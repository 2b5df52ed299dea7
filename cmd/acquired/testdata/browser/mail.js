// The mail that the centre has sent, from the Mailpit at $MAILPIT.
import assert from 'node:assert/strict';
import { eventually } from './eventually.js';

async function get(path) {
  const response = await fetch(`http://${process.env.MAILPIT}/api/v1/${path}`, { headers: { Connection: 'close' } });
  assert.ok(response.ok, `Mailpit's ${path}: ${response.status}`);
  return response.json();
}

// mailTo waits for a mail to the user that says all of the phrases, and returns its link.
export function mailTo(login, ...phrases) {
  return eventually(async () => {
    const { messages } = await get('messages?limit=1000');
    const own = messages.filter(({ To }) => To[0].Address === `${login}@example.org`);
    const texts = await Promise.all(own.map(async ({ ID }) => (await get(`message/${ID}`)).Text.replace(/\s+/g, ' ')));
    const found = texts.find((text) => phrases.every((phrase) => text.includes(phrase)));
    assert.ok(found, `no mail to ${login} says ${phrases}:\n${texts.join('\n')}`);
    const link = found.match(/http:\/\/localhost:\d+\/\S*/);
    assert.ok(link, `the mail to ${login} has no link: ${found}`);
    return link[0];
  });
}
