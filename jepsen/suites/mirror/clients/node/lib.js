// What the scripts for Node.js have in common: how an answer is written down, the checklist, and the checks that every connector can do.
'use strict';
const crypto = require('crypto');
const fs = require('fs');
const path = require('path');

const env = process.env;
const login = {
  host: env.MIRROR_HOST, port: Number(env.MIRROR_PORT), user: env.MIRROR_USER, password: env.MIRROR_PASSWORD, database: env.MIRROR_DATABASE,
};

// plain turns a value into JSON that keeps its type.
function plain(v) {
  if (v === undefined) return {undefined: true};
  if (typeof v === 'bigint') return {bigint: String(v)};
  if (Buffer.isBuffer(v)) return {bytes: v.toString('hex')};
  if (v instanceof Date) return {date: isNaN(v) ? 'invalid' : v.toISOString()};
  if (Array.isArray(v)) return v.map(plain);
  if (v && typeof v === 'object') return Object.fromEntries(Object.entries(v).map(([key, one]) => [key, plain(one)]));
  return v;
}

function say(check, value) {
  process.stdout.write(JSON.stringify({check, value: plain(value)}) + '\n');
}

const failure = (e) => ({error: [e.errno ?? null, e.sqlState ?? null, e.sqlMessage ?? e.message]});
const tried = (promise) => promise.catch(failure);
const digest = (bytes) => [bytes.length, crypto.createHash('sha256').update(bytes).digest('hex')];

// checks answers the checklist. A connector is {connect(options), query(c, sql), execute(c, sql, values), thread(c)}; query and execute
// return what there is to compare.
async function checks(connector) {
  const withOne = async (fn, options = {}) => {
    const c = await connector.connect({...login, ...options});
    try {
      return await fn(c);
    } finally {
      await c.end().catch(() => c.destroy()); // it is closed already after some errors
    }
  };
  for (const entry of JSON.parse(fs.readFileSync(env.MIRROR_CHECKLIST))) {
    say(entry.name, await withOne(async (c) => {
      const answers = [];
      for (const sql of entry.text ?? []) answers.push(await tried(connector.query(c, sql)));
      for (const one of entry.prepared ?? []) answers.push(await tried(connector.execute(c, ...[one].flat(1))));
      return answers;
    }));
  }
  const value = async (c, sql) => Object.values((await c.query({sql, rowsAsArray: true})).flat(3))[0];

  say('login.thread', await withOne(async (c) => BigInt(await value(c, 'SELECT CONNECTION_ID()')) === BigInt(connector.thread(c))));
  for (const [name, options] of Object.entries({
    password: {password: 'wrong'}, user: {user: 'nobody'}, database: {database: 'mirror_nowhere'},
  })) say(`refused.login-${name}`, await tried(withOne(async () => 'welcome', options)));
  say('login.compressed', await tried(withOne((c) => connector.query(c, "SHOW SESSION STATUS LIKE 'Compression'"), {compress: true})));
  say('login.encrypted', await tried(withOne((c) => connector.query(c, 'SELECT 1'), {ssl: {rejectUnauthorized: false}})));

  say('multi.statements', await withOne((c) => tried(connector.query(c, 'SELECT 1; UPDATE many SET v = 5 WHERE id < 4; SELECT id FROM many WHERE id < 3')),
    {multipleStatements: true}));
  say('refused.multi', await withOne(async (c) => [
    await tried(connector.query(c, 'SELECT 1; SELECT * FROM missing; INSERT INTO audit VALUES (2)')), await connector.query(c, 'SELECT * FROM audit'),
  ], {multipleStatements: true}));

  for (const size of [(1 << 24) - 60, 20 << 20]) {
    say(`big.${size}`, await withOne(async (c) => {
      const lump = Buffer.alloc(size, 'zero\0\'"\\');
      await connector.execute(c, 'REPLACE INTO lumps VALUES (1, ?)', [lump]);
      return digest(await value(c, 'SELECT lump FROM lumps'));
    }));
  }

  // How a running statement is cancelled: by a KILL on another connection, here at the same address or at the other one. A statement that is missed runs
  // to its end.
  for (const [name, port] of [['same', login.port], ['other', Number(env.MIRROR_OTHER_PORT)]]) {
    say(`refused.cancel-${name}`, await withOne((victim) => withOne(async (killer) => {
      const begun = Date.now();
      const sleeping = tried(connector.query(victim, 'SELECT SLEEP(20)'));
      while (!Number(await value(killer, 'SELECT COUNT(*) FROM sleepers'))) {
        if (Date.now() - begun > 20000) throw new Error('the statement to be cancelled does not run');
      }
      const killed = await connector.query(killer, `KILL QUERY ${connector.thread(victim)}`).then(() => 'killed', (e) => e.errno);
      return [killed, await sleeping, await tried(connector.query(victim, 'SELECT 1'))];
    }, {port})));
  }
  await connector.more({say, tried, withOne, value, login});
  say('end');
}

// pool writes in transactions and single statements through a pool until the file "stop" is there.
async function pool(connector) {
  const workers = 4;
  const made = connector.pool({...login, connectionLimit: workers + 2});
  const errors = [];
  let acked = 0;
  const stopped = () => fs.existsSync(path.join(env.MIRROR_DIR, 'stop'));

  const own = async (worker) => { // one session for all the time, with a memory
    const c = await made.getConnection();
    await c.query("SET @mark = 'kept', time_zone = '+03:00'");
    for (let n = 0; !stopped() && errors.length < 10; n++) {
      await c.beginTransaction();
      await c.execute('INSERT INTO journal VALUES (?, ?)', [worker, n]);
      const [seen] = (await c.query({sql: `SELECT CONCAT_WS(' ', @mark, @@time_zone, COUNT(*)) FROM journal WHERE worker = ${worker} AND n = ${n}`, rowsAsArray: true})).flat(3);
      if (seen !== 'kept +03:00 1') throw new Error(`the session has ${seen}`);
      await c.commit();
      acked++;
    }
    c.release();
  };
  const any = async (worker) => { // another session each time
    for (let n = 0; !stopped() && errors.length < 10; n++) {
      await made.execute('INSERT INTO journal VALUES (?, ?)', [worker, n]);
      acked++;
    }
  };
  const hidden = await made.getConnection(); // its temporary table hides a permanent one
  await hidden.query('CALL fills()');
  await hidden.query('INSERT INTO basket VALUES (1)');
  await Promise.all([own(0), own(1), any(2), any(3)].map((worker) => worker.catch((e) => errors.push(failure(e)))));
  say('basket', await tried(hidden.query('INSERT INTO basket VALUES (2)').then(() => 'written')));
  say('acked', acked);
  say('errors', errors);
  hidden.destroy();
  await made.end();
  say('end');
}

// main runs the part that is asked for. A script with checks of its own only has alone() and nothing else.
exports.main = (connector) => {
  const part = connector.alone ? (own) => own.alone({say, tried, login}).then(() => say('end')) : {checks, pool}[env.MIRROR_PART];
  part(connector).catch((e) => {
    console.error(e);
    process.exit(1);
  });
};
