"""What the scripts in Python have in common: how an answer is written down."""

import datetime
import decimal
import json
import os

env = os.environ


def plain(value):
    """plain turns a value into JSON that keeps its type."""
    if isinstance(value, (bytes, bytearray)):
        return {"bytes": value.hex()}
    if isinstance(value, (decimal.Decimal, datetime.date, datetime.datetime, datetime.timedelta)):
        return {type(value).__name__: str(value)}
    if isinstance(value, (list, tuple)):
        return [plain(one) for one in value]
    if isinstance(value, dict):
        return {str(key): plain(one) for key, one in value.items()}
    if isinstance(value, (set, frozenset)):
        return {"set": sorted(value)}
    return value


def say(check, value=None):
    print(json.dumps({"check": check, "value": plain(value)}), flush=True)


def checklist():
    with open(env["MIRROR_CHECKLIST"], encoding="utf-8") as file:
        return json.load(file)


def stopped():
    return os.path.exists(os.path.join(env["MIRROR_DIR"], "stop"))
