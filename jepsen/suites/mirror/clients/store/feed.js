// An unfiltered ZongJi starts at the end of the binary log, and ends when it has got a marker's update and a sale.
const { join } = require('path');

const env = process.env;
import(join(env.NODE_PATH, '@vlasky/zongji/index.js')).then(({ default: ZongJi }) => {
  const reader = new ZongJi({ host: env.STORE_HOST, port: Number(env.STORE_PORT), user: 'cdc', password: env.STORE_PASSWORD });
  const awaited = new Set([`u_${env.STORE_USER}`, 'sales']);
  reader.on('error', error => {
    console.error(error);
    process.exit(1);
  });
  reader.on('binlog', event => {
    if (event.rows) awaited.delete(event.tableMap[event.tableId].tableName);
    if (awaited.size === 0) process.exit(0);
  });
  reader.start({ serverId: 4242, startAtEnd: true, includeEvents: ['tablemap', 'writerows', 'updaterows'] });
});
