import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ctlOfTenant, curl, remoteWrite } from './commands';
import { sender, tenants } from './tenant';

const address = new URL('http://127.0.0.1:9240/api/v1/write');
const anybody = { user: '', may: ['admin'], all_tenants: true, tenants: [] };

test('a single tenant without tokens needs no headers', () => {
  sender.value = anybody;
  assert.equal(curl(address, '@rules.yml'), `curl ${address} --data-binary @rules.yml`);
  assert.equal(/headers|basic_auth/.test(remoteWrite(address)), false);
});

test('commands name a tenant even if there is none yet, and ask for the token', () => {
  sender.value = { ...anybody, user: 'ops', header: 'X-Scope-OrgID' };
  assert.equal(curl(address, 'a{b="c"} 1'), `curl ${address} -u ops -H 'X-Scope-OrgID: my-team' --data-binary 'a{b="c"} 1'`);
  assert.deepEqual(remoteWrite(address).split('\n').slice(2, 4), ['  headers: {X-Scope-OrgID: "my-team"}', '  basic_auth: {username: "ops", password_file: quorate-token.txt}']);
  tenants.value = ["it's"];
  assert.equal(curl(address, 'a'), `curl ${address} -u ops -H 'X-Scope-OrgID: it'\\''s' --data-binary a`);
});

test('a name that begins with a dash is no flag', () => {
  assert.equal(ctlOfTenant('retention', '-a b', '7d'), "quorate ctl tenants retention -- '-a b' 7d");
});
