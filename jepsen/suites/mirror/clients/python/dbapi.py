"""The connectors with Python's database interface: pymysql, MySQLdb (mysqlclient) and mysql.connector (Oracle's). The argument names one."""

import hashlib
import importlib
import sys
import threading

from answers import checklist, env, say, stopped

driver = importlib.import_module(sys.argv[1])
oracle = sys.argv[1] == "mysql.connector"

# What makes each of them encrypt, and trust any certificate.
ENCRYPTED = {
    "pymysql": {"ssl": {"verify_mode": False, "check_hostname": False}},
    "MySQLdb": {"ssl": {"cipher": "HIGH"}},
    "mysql.connector": {"ssl_disabled": False, "ssl_verify_cert": False},
}


def connect(**options):
    names = {"host": "MIRROR_HOST", "port": "MIRROR_PORT", "user": "MIRROR_USER", "password": "MIRROR_PASSWORD", "database": "MIRROR_DATABASE"}
    login = {name: env[variable] for name, variable in names.items()} | options
    login["port"] = int(login["port"])
    return driver.connect(**login)


def failure(error):
    return {"error": [type(error).__name__, [str(one) for one in error.args]]}


def tried(function):
    try:
        return function()
    except (driver.Error, driver.Warning) as error:
        return failure(error)


def results(cursor):
    """results are all results of a statement, with the columns of each."""
    found = []
    while True:
        rows = cursor.fetchall() if cursor.description else None
        found.append([cursor.rowcount, cursor.lastrowid, cursor.description, rows])
        if not cursor.nextset():
            return found


def query(connection, sql, values=None, **options):
    cursor = connection.cursor(**options)
    try:
        cursor.execute(sql, values)
        return results(cursor)
    finally:
        tried(cursor.close)


def value(connection, sql):
    return query(connection, sql)[0][3][0][0]


def thread(connection):
    return connection.connection_id if oracle else connection.thread_id()


def kill(victim, port):
    """kill cancels a running statement from another connection. A statement that is missed runs to its end."""
    killer, answer = connect(port=port), []
    sleeper = threading.Thread(target=lambda: answer.append(tried(lambda: query(victim, "SELECT SLEEP(20)"))))
    sleeper.start()
    while not value(killer, "SELECT COUNT(*) FROM sleepers"):
        killer.rollback()
        if not sleeper.is_alive():
            raise RuntimeError("the statement to be cancelled does not run")
    killed = tried(lambda: query(killer, f"KILL QUERY {thread(victim)}"))
    sleeper.join()
    killer.close()
    return [killed, answer, tried(lambda: query(victim, "SELECT 1"))]


def checks():
    for entry in checklist():
        connection = connect(autocommit=True)
        answers = [tried(lambda: query(connection, sql)) for sql in entry.get("text", [])]
        if oracle and entry["name"] != "prepared.call":  # the connector cannot
            for one in entry.get("prepared", []):
                sql, values = (one, ()) if isinstance(one, str) else one
                answers.append(tried(lambda: query(connection, sql, values, prepared=True)))
        if answers:
            say(entry["name"], answers)
        tried(connection.close)

    connection = connect()
    say("login.greeting", connection.get_server_info())
    say("login.thread", value(connection, "SELECT CONNECTION_ID()") == thread(connection))
    say("refused.login-password", tried(lambda: connect(password="wrong")))
    say("refused.login-database", tried(lambda: connect(database="mirror_nowhere")))
    say("charset.latin1", query(connect(charset="latin1"), "SELECT @@character_set_client, 'ü', HEX('ü')"))
    say("login.encrypted", tried(lambda: query(connect(**ENCRYPTED[sys.argv[1]]), "SELECT 1")))

    # Without autocommit, which is the interface's default.
    query(connection, "INSERT INTO notes (note) VALUES (%s)", ("it's ü",))
    connection.rollback()
    cursor = connection.cursor()
    cursor.executemany("INSERT INTO notes (note, size) VALUES (%s, %s)", [(f"n{n}", n) for n in range(100)])
    connection.commit()
    say("transactions.calls", [cursor.rowcount, query(connection, "SELECT COUNT(*), SUM(size), @@autocommit FROM notes")])

    lump = b"zero\0'\"\\" * ((20 << 20) // 8)
    query(connection, "REPLACE INTO lumps VALUES (1, %s)", (lump,))
    back = value(connection, "SELECT lump FROM lumps")
    say("big.text", [len(back), hashlib.sha256(back).hexdigest() == hashlib.sha256(lump).hexdigest()])
    connection.rollback()
    tried(lambda: connection.ping())
    say("login.ping", value(connection, "SELECT COUNT(*) FROM lumps"))

    local = connect(**({"allow_local_infile": True} if oracle else {"local_infile": True}))
    say("files.local", [query(local, f"LOAD DATA LOCAL INFILE '{env['MIRROR_CHECKLIST']}' INTO TABLE audit"), query(local, "SELECT COUNT(*), SUM(CRC32(what)) FROM audit")])
    say("refused.cancel-same", kill(connect(), env["MIRROR_PORT"]))
    say("refused.cancel-other", kill(connect(), env["MIRROR_OTHER_PORT"]))
    if oracle:
        query(connection, "SET @a = 1, time_zone = '+05:00'")
        connection.cmd_reset_connection()
        say("session.reset", query(connection, "SELECT @a, @@time_zone, DATABASE(), @@collation_connection"))
        connection.cmd_change_user(env["MIRROR_USER"], env["MIRROR_PASSWORD"], "information_schema")
        say("session.change-user", query(connection, "SELECT @a, @@time_zone, DATABASE(), @@collation_connection"))
        say("login.compressed", tried(lambda: query(connect(compress=True, read_timeout=2), "SHOW SESSION STATUS LIKE 'Compression'")))
    say("end")


def pool():
    """pool writes on several connections, each in a thread, until the file "stop" is there."""
    acked, errors = [0] * 3, []

    def work(worker):
        try:
            connection = connect()
            query(connection, "SET @mark = 'kept', time_zone = '+03:00'")
            while not stopped():
                n = acked[worker]
                query(connection, "INSERT INTO journal VALUES (%s, %s)", (worker, n))
                seen = value(connection, f"SELECT CONCAT_WS(' ', @mark, @@time_zone, COUNT(*)) FROM journal WHERE worker = {worker} AND n = {n}")
                if seen != "kept +03:00 1":
                    raise driver.Error(f"the session has {seen}")
                connection.commit()
                acked[worker] += 1
        except driver.Error as error:
            errors.append(failure(error))

    hidden = connect(autocommit=True)  # its temporary table hides a permanent one
    query(hidden, "CALL fills()")
    query(hidden, "INSERT INTO basket VALUES (1)")
    threads = [threading.Thread(target=work, args=(worker,)) for worker in range(3)]
    for one in threads:
        one.start()
    for one in threads:
        one.join()
    say("basket", tried(lambda: query(hidden, "INSERT INTO basket VALUES (2)") and "written"))
    say("acked", sum(acked))
    say("errors", errors)
    say("end")


{"checks": checks, "pool": pool}[env["MIRROR_PART"]]()
