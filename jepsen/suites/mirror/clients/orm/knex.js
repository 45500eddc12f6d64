// knex, as an application starts with it: migrations, then queries in a transaction.
'use strict';
const knex = require('knex');
const {main} = require('../node/lib.js');

main({
  async alone({say, tried, login}) {
    const db = knex({client: 'mysql2', connection: login, pool: {min: 0, max: 3}});
    const migrations = {
      getMigrations: async () => ['first'],
      getMigrationName: (name) => name,
      getMigration: async () => ({
        up: (k) => k.schema.createTable('people', (t) => {
          t.increments();
          t.string('name').notNullable().unique();
          t.json('more');
          t.timestamps(true, true);
        }),
        down: (k) => k.schema.dropTable('people'),
      }),
    };
    say('orm.migrated', [await db.migrate.latest({migrationSource: migrations}), await db.schema.hasTable('people'), await db('people').columnInfo()]);
    say('orm.written', await db.transaction(async (tx) => {
      await tx('people').insert([{name: 'Müller', more: '{"a": 1}'}, {name: '李'}]);
      return tx('people').select('id', 'name').orderBy('id');
    }));
    say('refused.orm', await tried(db('people').insert({name: '李'})));
    say('orm.json', (await db('people').select('more')).map((row) => typeof row.more));
    await db.destroy();
  },
});
