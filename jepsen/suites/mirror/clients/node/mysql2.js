// mysql2: text and prepared statements, one after the other.
'use strict';
const fs = require('fs');
const mysql = require('mysql2/promise');
const {main} = require('./lib.js');

const field = (f) => f && [f.name, f.columnType, f.flags, f.characterSet, f.columnLength, f.decimals, f.orgName, f.table, f.orgTable, f.schema];
const answer = ([rows, fields]) => ({rows, fields: fields && fields.flat().map(field)});

main({
  connect: (options) => mysql.createConnection(options),
  pool: (options) => mysql.createPool(options),
  query: async (c, sql) => answer(await c.query({sql, rowsAsArray: true})),
  execute: async (c, sql, values) => answer(await c.execute({sql, rowsAsArray: true}, values)),
  thread: (c) => c.threadId,

  async more({say, tried, withOne}) {
    say('login.version', await withOne(async (c) => c.connection._handshakePacket.serverVersion));
    say('session.change-user', await withOne(async (c) => {
      await c.query("SET @a = 1, time_zone = '+05:00'");
      await c.changeUser({database: 'information_schema', charset: 'latin1_swedish_ci'});
      return answer(await c.query('SELECT @a, @@time_zone, DATABASE(), @@collation_connection'));
    }));
    say('refused.change-user', await withOne(async (c) => [await tried(c.changeUser({password: 'wrong'}).then(() => 'changed')), await tried(c.query('SELECT 1').then(answer))]));
    say('prepared.kept', await withOne(async (c) => {
      const statement = await c.prepare('SELECT v FROM many WHERE id = ?');
      const first = await statement.execute([1]);
      await c.query('ALTER TABLE many MODIFY v BIGINT NOT NULL');
      const second = await statement.execute([1]);
      await statement.close();
      return [answer(first), answer(second)];
    }));
    say('files.local', await withOne(async (c) => {
      const sql = "LOAD DATA LOCAL INFILE 'x' INTO TABLE audit";
      const loaded = await c.query({sql, infileStreamFactory: () => fs.createReadStream(process.env.MIRROR_CHECKLIST)});
      return [loaded[0], (await c.query('SELECT COUNT(*), SUM(CRC32(what)) FROM audit'))[0]];
    }));
    say('rows.streamed', await withOne((c) => new Promise((resolve, reject) => {
      let sum = 0;
      c.connection.query('SELECT a.id FROM many a, many b WHERE b.id <= 50').stream().on('data', (row) => { sum += row.id; }).on('end', () => resolve(sum)).on('error', reject);
    })));
    say('found-rows.flag', await withOne(async (c) => (await c.query('UPDATE many SET v = v WHERE id <= 5'))[0], {flags: ['-FOUND_ROWS']}));
  },
});
