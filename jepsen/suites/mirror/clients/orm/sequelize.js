// sequelize, as an application starts with it: it reads the version and the tables, then creates and relates.
'use strict';
const {Sequelize, DataTypes} = require('sequelize');
const {main} = require('../node/lib.js');

main({
  async alone({say, tried, login}) {
    const db = new Sequelize(login.database, login.user, login.password, {host: login.host, port: login.port, dialect: 'mysql', logging: false});
    await db.authenticate();
    say('orm.version', await db.databaseVersion());
    const Person = db.define('person', {name: {type: DataTypes.STRING, unique: 'name'}, more: DataTypes.JSON, born: DataTypes.DATEONLY, height: DataTypes.DECIMAL(5, 2)});
    const Letter = db.define('letter', {text: DataTypes.TEXT, body: DataTypes.BLOB});
    Person.hasMany(Letter);
    Letter.belongsTo(Person);
    await db.sync({alter: true});
    say('orm.tables', [await db.getQueryInterface().showAllTables(), await db.getQueryInterface().describeTable('people')]);
    await db.transaction(async (transaction) => {
      const person = await Person.create({name: 'Müller', more: {a: [1, 'ü']}, born: '1999-12-31', height: '1.85'}, {transaction});
      await person.createLetter({text: '🦆', body: Buffer.from([0, 255])}, {transaction});
    });
    const attributes = {exclude: ['createdAt', 'updatedAt']};
    say('orm.related', (await Person.findAll({attributes, include: {model: Letter, attributes}})).map((one) => one.toJSON()));
    say('refused.orm', await tried(Person.create({name: 'Müller'}).catch((e) => { throw e.parent; })));
    await db.close();
  },
});
