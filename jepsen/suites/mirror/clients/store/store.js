// The store of orms_test.go in Knex, Sequelize or TypeORM, as the argument says.
const { existsSync } = require('fs');
const { randomInt } = require('crypto');
const { setTimeout: pause } = require('timers/promises');

const env = process.env;
const login = { host: env.STORE_HOST, port: Number(env.STORE_PORT), password: env.STORE_PASSWORD, database: env.STORE_DATABASE };
const think = () => pause(40);
const someArticle = () => randomInt(1, 51);
const someBuyer = () => randomInt(1, 201);

async function knex() {
  const db = require('knex')({ client: 'mysql2', connection: { ...login, user: env.STORE_USER } });
  return {
    checkout: tag => db.transaction(async tx => {
      const article = await tx('articles').where('id', someArticle()).first();
      await think();
      const buyer = await tx('buyers').where('id', someBuyer()).forUpdate().first();
      await tx('buyers').where('id', buyer.id).update('paid', buyer.paid + 1);
      await think();
      const [id] = await tx('sales').insert({ tag, total: 1, created_at: db.fn.now() });
      await tx('parcels').insert([1, 2].map(() => ({ sale_id: id, tag })));
      await think();
      await tx('articles').where('id', article.id).increment('shipped');
      await think();
      return id;
    }),
    async browse() {
      const newest = await db('sales').orderBy('id', 'desc').limit(10);
      await think();
      await db('parcels').whereIn('sale_id', newest.map(sale => sale.id));
      await think();
      return 0;
    },
    sample: tag => db('sales').insert({ tag, total: 0 }).then(([id]) => id),
  };
}

async function sequelize() {
  const { Sequelize, DataTypes } = require('sequelize');
  const db = new Sequelize({ ...login, username: env.STORE_USER, dialect: 'mysql', logging: false, pool: { max: 10 } });
  const model = (name, fields, options = { timestamps: false }) => db.define(name, fields, { underscored: true, ...options });
  const Article = model('article', { shipped: DataTypes.INTEGER });
  const Buyer = model('buyer', { paid: DataTypes.INTEGER });
  const Parcel = model('parcel', { tag: DataTypes.STRING });
  const Sale = model('sale', { tag: DataTypes.STRING, total: DataTypes.INTEGER }, { updatedAt: false });
  Sale.hasMany(Parcel);
  return {
    checkout: tag => db.transaction(async transaction => {
      const article = await Article.findByPk(someArticle(), { transaction });
      await think();
      const buyer = await Buyer.findByPk(someBuyer(), { transaction, lock: transaction.LOCK.UPDATE });
      await buyer.update({ paid: buyer.paid + 1 }, { transaction });
      await think();
      const sale = await Sale.create({ tag, total: 1, parcels: [{ tag }, { tag }] }, { transaction, include: [Parcel] });
      await think();
      await article.increment('shipped', { transaction });
      await think();
      return sale.id;
    }),
    async browse() {
      const newest = await Sale.findAll({ limit: 10, order: [['id', 'DESC']] });
      await think();
      await Parcel.findAll({ where: { saleId: newest.map(sale => sale.id) } });
      await think();
      return 0;
    },
    sample: tag => Sale.create({ tag, total: 0 }).then(sale => sale.id),
  };
}

// TypeORM reads created_at back after each INSERT.
async function typeorm() {
  const { DataSource, EntitySchema, In } = require('typeorm');
  const tables = {
    articles: { shipped: { type: Number } },
    buyers: { paid: { type: Number } },
    parcels: { tag: { type: String }, sale_id: { type: Number } },
    sales: { tag: { type: String }, total: { type: Number }, created_at: { type: Date, createDate: true } },
  };
  const entities = Object.entries(tables).map(([name, columns]) =>
    new EntitySchema({ name, columns: { id: { type: Number, primary: true, generated: true }, ...columns } }));
  const { manager } = await new DataSource({ ...login, username: env.STORE_USER, type: env.STORE_FLAVOR, entities }).initialize();
  return {
    checkout: tag => manager.transaction(async tx => {
      const article = await tx.findOneByOrFail('articles', { id: someArticle() });
      await think();
      const buyer = await tx.findOneOrFail('buyers', { lock: { mode: 'pessimistic_write' }, where: { id: someBuyer() } });
      await tx.update('buyers', buyer.id, { paid: buyer.paid + 1 });
      await think();
      const { id } = await tx.save('sales', { tag, total: 1 });
      await tx.save('parcels', [1, 2].map(() => ({ sale_id: id, tag })));
      await think();
      await tx.increment('articles', { id: article.id }, 'shipped', 1);
      await think();
      return id;
    }),
    async browse() {
      const newest = await manager.find('sales', { take: 10, order: { id: 'DESC' } });
      await think();
      await manager.findBy('parcels', { sale_id: In(newest.map(sale => sale.id)) });
      await think();
      return 0;
    },
    sample: tag => manager.save('sales', { tag, total: 0 }).then(sale => sale.id),
  };
}

async function clerk(store, name) {
  for (let n = 0; !existsSync(env.STORE_STOP); n++) {
    if (!existsSync(env.STORE_OPEN)) {
      await pause(100);
      continue;
    }
    const kind = Object.keys(store)[randomInt(3)], tag = `${name}.${n}`, start = Date.now();
    const result = await store[kind](tag).catch(error => `0 ${error}`.replaceAll('\n', ' '));
    console.log(`${kind} ${tag} ${start} ${Date.now()} ${result}`);
  }
}

({ knex, sequelize, typeorm })[process.argv[2]]()
  .then(store => Promise.all(Array.from({ length: 6 }, (_, name) => clerk(store, name))))
  .then(() => process.exit(0));
