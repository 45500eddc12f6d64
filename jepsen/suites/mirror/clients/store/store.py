"""The store of orms_test.go in SQLAlchemy, whose every request is a transaction."""
import os
import random
import time
from concurrent.futures import ThreadPoolExecutor

import sqlalchemy as sa
from sqlalchemy import orm

env = os.environ
url = sa.engine.URL.create("mysql+pymysql", env["STORE_USER"], env["STORE_PASSWORD"], env["STORE_HOST"], int(env["STORE_PORT"]), env["STORE_DATABASE"])
sessions = orm.sessionmaker(sa.create_engine(url, pool_size=6, pool_pre_ping=True), expire_on_commit=False)


@orm.as_declarative()
class Row:
    id = sa.Column(sa.Integer, primary_key=True)

    @orm.declared_attr
    def __tablename__(cls):
        return cls.__name__.lower() + "s"


class Article(Row):
    shipped = sa.Column(sa.Integer)


class Buyer(Row):
    paid = sa.Column(sa.Integer)


class Parcel(Row):
    tag = sa.Column(sa.String)
    sale_id = sa.Column(sa.ForeignKey("sales.id"))


class Sale(Row):
    tag = sa.Column(sa.String)
    total = sa.Column(sa.Integer)
    created_at = sa.Column(sa.DateTime, server_default=sa.FetchedValue())
    parcels = orm.relationship(Parcel)


def think(session):
    session.flush()
    time.sleep(0.04)


def checkout(session, tag):
    article = session.get(Article, random.randrange(1, 51))
    think(session)
    buyer = session.get(Buyer, random.randrange(1, 201), with_for_update=True)
    buyer.paid += 1
    think(session)
    sale = Sale(tag=tag, total=1, parcels=[Parcel(tag=tag) for _ in range(2)])
    session.add(sale)
    think(session)
    article.shipped = Article.shipped + 1
    think(session)
    session.commit()
    return sale.id


def browse(session, _):
    newest = [sale.id for sale in session.query(Sale).order_by(sa.desc(Sale.id))[:10]]
    think(session)
    session.query(Parcel).where(Parcel.sale_id.in_(newest)).all()
    think(session)
    return 0


def sample(session, tag):
    sale = Sale(tag=tag, total=0)
    session.add(sale)
    session.commit()
    return sale.id


def clerk(name):
    served = 0
    while not os.path.exists(env["STORE_STOP"]):
        if not os.path.exists(env["STORE_OPEN"]):
            time.sleep(0.1)
            continue
        served += 1
        kind, tag, start = random.choice([checkout, browse, sample]), f"{name}.{served}", time.time()
        try:
            with sessions() as session:
                result = kind(session, tag)
        except sa.exc.SQLAlchemyError as error:
            result = f"0 {error}".replace("\n", " ")
        os.write(1, f"{kind.__name__} {tag} {start * 1000:.0f} {time.time() * 1000:.0f} {result}\n".encode())


list(ThreadPoolExecutor(6).map(clerk, range(6)))
