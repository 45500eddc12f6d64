// MariaDB's connector for Node.js. It sends commands without waiting for the answers to earlier ones, PREPARE and EXECUTE too.
'use strict';
const fs = require('fs');
const mariadb = require('mariadb');
const {main} = require('./lib.js');

const field = (f) => [f.name(), f.type, f.flags, f.collation?.name, f.columnLength, f.scale, f.orgName(), f.table(), f.orgTable(), f.db()];
// answer takes the columns' descriptions out of the rows.
function answer(result) {
  if (Array.isArray(result) && result.meta) return {rows: [...result], fields: result.meta.map(field)};
  if (Array.isArray(result)) return result.map(answer);
  return result;
}

// The connector gives a login 1 s by default. All clients share one address, whose wrong passwords the proxy refuses after up to 2 s.
const patient = {connectTimeout: 30000};

main({
  connect: (options) => mariadb.createConnection({...patient, ...options}),
  pool: (options) => mariadb.createPool({...patient, acquireTimeout: 60000, ...options}),
  query: async (c, sql) => answer(await c.query({sql, rowsAsArray: true})),
  execute: async (c, sql, values) => answer(await c.execute({sql, rowsAsArray: true}, values)),
  thread: (c) => c.threadId,

  async more({say, tried, withOne, login}) {
    say('login.version', await withOne(async (c) => c.serverVersion()));
    say('session.reset', await withOne(async (c) => {
      await c.query("SET @a = 1, time_zone = '+05:00'");
      await c.reset();
      return answer(await c.query('SELECT @a, @@time_zone, DATABASE(), @@collation_connection'));
    }));
    say('session.change-user', await withOne(async (c) => {
      if (!c.info.isMariaDB()) return 'the connector does not try it on MySQL';
      await c.query("SET @a = 1, time_zone = '+05:00'");
      await c.changeUser({...login, database: 'information_schema', collation: 'LATIN1_SWEDISH_CI'});
      return answer(await c.query('SELECT @a, @@time_zone, DATABASE(), @@collation_connection'));
    }));
    say('refused.pipelined', await withOne(async (c) => { // EXECUTE -1 after a PREPARE that failed must run nothing
      await c.execute('INSERT INTO audit VALUES (?)', ['a']);
      return [await tried(c.execute('INSERT INTO missing VALUES (?)', ['b'])), answer(await c.query('SELECT * FROM audit'))];
    }));
    say('refused.no-value', await withOne(async (c) => [
      await tried(c.execute('UPDATE notes SET note = ? WHERE id = 1')), answer(await c.query('SELECT COUNT(*) FROM notes WHERE note IS NULL')),
    ]));
    say('rows.pipelined', await withOne(async (c) => answer(await Promise.all(
      ['BEGIN', "INSERT INTO audit VALUES ('p')", 'SELECT COUNT(*) FROM audit', 'ROLLBACK', 'SELECT COUNT(*) FROM audit'].map((sql) => c.query(sql))))));
    say('rows.batch', await withOne(async (c) => [
      await c.batch('INSERT INTO notes (note, size) VALUES (?, ?)', Array.from({length: 200}, (_, i) => [`batch ${i}`, i % 100])),
      await c.query("SELECT COUNT(*), SUM(size) FROM notes WHERE note LIKE 'batch%'"),
    ]));
    say('rows.batch-commands', await withOne(async (c) => { // how many executions the server was asked for
      await c.batch('INSERT INTO many VALUES (?, ?)', Array.from({length: 200}, (_, i) => [2000 + i, i]));
      return c.query("SHOW SESSION STATUS LIKE 'Com_stmt_execute'");
    }));
    say('files.local', await withOne(async (c) => [
      await c.query({sql: `LOAD DATA LOCAL INFILE '${process.env.MIRROR_CHECKLIST}' INTO TABLE audit`}),
      await c.query('SELECT COUNT(*), SUM(CRC32(what)) FROM audit'),
    ], {permitLocalInfile: true}));
    say('rows.streamed', await withOne(async (c) => {
      let sum = 0;
      for await (const row of c.queryStream('SELECT a.id FROM many a, many b WHERE b.id <= 50')) sum += row.id;
      return sum;
    }));
    say('found-rows.flag', await withOne((c) => c.query('UPDATE many SET v = v WHERE id <= 5'), {foundRows: false}));
  },
});
