"""Oracle's connector sends query attributes of several types, with text and with a prepared statement. The arguments are port, user and password."""

import datetime
import sys

import mysql.connector

connection = mysql.connector.connect(host="127.0.0.1", port=sys.argv[1], user=sys.argv[2], password=sys.argv[3])
for prepared in (False, True):
    cursor = connection.cursor(prepared=prepared)
    for n, value in enumerate([7, 1 << 40, 1.5, b"x", datetime.datetime(2026, 1, 2, 3, 4, 5), datetime.timedelta(hours=3), "traced"]):
        cursor.add_attribute(f"a{n}", value)
    for n in range(2):
        cursor.execute("SELECT @n := %s, mysql_query_attribute_string('a1'), mysql_query_attribute_string('a6')", (n,))
        print(cursor.fetchall())
