// node pages.js START [SCREENS]
//
// In the sample centre, a member uploads files of which one is refused, reads a long log and retries its job.
// A visitor opens public links, before and after they end.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withPage } from './browser.js';
import { eventually } from './eventually.js';
import { Person } from './person.js';

const [start, screens] = process.argv.slice(2);
const as = (role, words, ...more) => execFileSync('acquired', ['--context', `sample-${role}`, ...words.split(' '), ...more], { encoding: 'utf8', stdio: 'pipe' }).trim();
const file = (name, content) => ({ name, mimeType: 'application/octet-stream', buffer: Buffer.from(content) });
const folder = '/drive/climate/data/summary';

async function uploadsFiles(member) {
  const upload = async (...files) => {
    await member.page.getByLabel('Files to upload').setInputFiles(files);
    await member.submit('Upload');
  };
  await member.page.goto(`/files/?path=${folder}`);
  await upload(file('large.bin', Buffer.alloc(40_000_000)), file('notes.txt', 'notes'));
  await member.sees('Uploaded "notes.txt".', 'Not uploaded: "large.bin". A file over 32.0 MiB must be uploaded alone.', 'warming.csv');
  await member.inspect('refused-upload');
  await upload(file('large.bin', Buffer.alloc(40_000_000)));
  await upload(file('quo"te.txt', 'quote'));
  await member.inspect('quoted-upload');
  await member.follow('quo"te.txt');
}

async function readsLogs(member, control) {
  for (const name of ['summarize', 'downscale-high-2']) {
    await member.open('Jobs', name);
    await member.sees(/peak memory [\d.]+ [MG]iB, \d+% of the request CPU time [\d:]+, \d+% of the request/);
  }
  await member.inspect('sample-job');

  const script = 'if [ -e "$0/again" ]; then exec sleep 3000; fi; seq -f "error %g: the matrix is singular" 400 >&2; exit 1';
  assert.throws(() => as('member', 'job submit short --project climate --name noisy --tries 1 --wait --out /drive/climate/data/noisy -- sh -c', script, control), /failed/);
  await member.open('Jobs', 'noisy');
  await member.seesNo('error 1:');
  await member.inspect('long-log');
  await member.follow('Output');
  await member.inspect('long-output');
  await member.follow('Whole standard error');
  await member.sees('error 1:', 'error 400:');
  await member.inspect('whole-log');
  await member.follow(/^job \d/);
  await member.sees('noisy failed');

  writeFileSync(join(control, 'again'), '');
  await member.open('Jobs', 'noisy', 'Retry job');
  await member.submit('Retry job');
  await member.sees('The job is queued again.');
  await eventually(() => assert.match(as('member', 'job show noisy'), /^state +running/m));
  await member.page.reload();
  await member.sees('noisy running', 'End of standard error of an earlier run');
  await member.inspect('retried-job');
  await member.follow('Cancel job');
  await member.submit('Cancel job');
  await member.sees(/The job is (being )?cancelled\./);
}

async function opensLinks(visitor) {
  await visitor.page.goto(as('manager', `drive link ${folder} --drop`));
  await visitor.page.getByLabel('Add a file').setInputFiles(file('"essay".txt', 'essay'));
  await visitor.submit('Upload');
  await visitor.sees('Uploaded "essay".txt.');
  await visitor.inspect('drop-link');
  await visitor.page.goto(as('manager', `drive link ${folder} --drop --max-upload 1MiB`));
  await visitor.page.getByLabel('Add a file').setInputFiles(file('thesis.bin', Buffer.alloc(2 << 20)));
  await visitor.submit('Upload');
  await visitor.sees('the file is larger than what this link still accepts');

  const url = as('manager', 'drive link /drive/climate/data --write');
  await visitor.page.goto(url);
  await visitor.follow('summary/');
  await visitor.sees(/^summary Parent folder/, 'large.bin 38.1 MiB');
  await visitor.inspect('live-link');
  await visitor.follow('Parent folder');
  await visitor.sees(/^data Download all/);
  await visitor.seesNo('climate');
  as('manager', 'drive unshare', url);
  await visitor.page.reload();
  await visitor.sees('This link does not work');
  await visitor.inspect('ended-link');
}

const control = mkdtempSync(join(tmpdir(), 'job-'));
const worker = spawn('acquired', '--context sample-worker worker run short --no-isolation --cores 16 --memory 16G --no-limits'.split(' '), { stdio: 'ignore' });
try {
  await withPage({ baseURL: new URL(start).origin }, async (page) => {
    const member = new Person(page, screens);
    await page.goto(start.replace(/_[a-z]+$/, '_member'));
    await uploadsFiles(member);
    await readsLogs(member, control);
    assert.deepEqual(member.problems, []);
  });
  // The sandbox of a link's page would stop axe-core. link.js opens these pages with their policy.
  await withPage({ bypassCSP: true }, async (page) => {
    const visitor = new Person(page, screens);
    await opensLinks(visitor);
    assert.deepEqual(visitor.problems, []);
  });
} finally {
  worker.kill();
  await once(worker, 'exit');
  rmSync(control, { recursive: true });
}
