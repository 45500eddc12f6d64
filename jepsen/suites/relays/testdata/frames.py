"""A client of op 1 that shares no code with zero.

Usage: frames.py HOST PORT SERVICE TOKEN_FILE. The service has an echo server in the field "echo", and no default.
"""
import functools
import operator
import os
import socket
import struct
import sys
import threading
import time

host, port, name, token_file = sys.argv[1:]
with open(token_file, "rb") as file:
    secret = file.read().strip()


def request(service=name.encode(), field=b"echo", token=secret, operation=0):
    return struct.pack("<i", operation) + b"".join(struct.pack("<I", len(b)) + b for b in (service, field, token))


def frame(payload=request(), mask=b"\x9a\x01\xfe\x37", magic=0x6668, version=1, op=1, damage=0, length=None):
    checksum = functools.reduce(operator.xor, payload, damage)
    header = struct.pack("<HBBB4sI", magic, checksum, version, op, mask, length or len(payload))
    return header + bytes(b ^ mask[i % 4] for i, b in enumerate(payload))


def connect():
    sock = socket.create_connection((host, int(port)), timeout=30)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return sock


def relayed(what, pieces, want):
    def send():
        for piece in pieces:
            sock.sendall(piece)
            time.sleep(0.001)  # keeps the pieces apart
        sock.shutdown(socket.SHUT_WR)

    with connect() as sock:
        sender = threading.Thread(target=send)
        sender.start()
        got = sock.makefile("rb").read()
        sender.join()
    if got != want:
        sys.exit(f"{what}: {len(got)} bytes came back, which differ from the {len(want)} sent")


def refused(what, data):
    with connect() as sock:
        try:
            sock.sendall(data + b"hello")
            got = sock.recv(100)
        except (ConnectionResetError, BrokenPipeError):
            return
    if got:
        sys.exit(f"{what}: got {got!r}, want a close")


refused("wrong token", frame(request(token=b"wrong")))
refused("no token", frame(request(token=b"")))
refused("the token's prefix", frame(request(token=secret[:-1])))
refused("unknown service", frame(request(service=b"unknown")))
refused("unknown field", frame(request(field=b"unknown")))
refused("unknown operation", frame(request(operation=1)))
refused("checksum", frame(damage=1))
refused("magic", frame(magic=0x6866))
refused("version", frame(version=2))
refused("op", frame(op=9))
refused("empty payload", frame(b""))
refused("short payload", frame(request()[:-1]))
refused("field of 4 GiB", frame(struct.pack("<iI", 0, 2**32 - 1)))
refused("frame above 512 KiB", frame(length=512 * 1024 + 1))
refused("frame of 4 GiB", frame(length=2**32 - 1))
refused("length of 2^40", struct.pack(">Q", 2**40))

bulk = os.urandom(1 << 20)
relayed("masked", [frame(), b"hello"], b"hello")
relayed("zero mask", [frame(mask=bytes(4)), b"hello"], b"hello")
relayed("version 0", [frame(version=0), b"hello"], b"hello")
relayed("byte by byte", [bytes([b]) for b in frame() + b"hello"], b"hello")
relayed("frame and data in one send", [frame() + bulk], bulk)
relayed("data that looks like a frame", [frame() + frame()], frame())
