// Package wire implements zero's wire protocol: the frame, the payloads of ops 0 to 2, and the [Invoker],
// which runs calls over op 2.
//
// # Frame
//
// Every integer is little-endian. Binary is a u32 length and that many bytes.
//
//	offset  size  field
//	0       2     fixed, 0x6668: the bytes 68 66
//	2       1     checkSum, the XOR of the unmasked payload's bytes; 0 when empty
//	3       1     version, written as 1; 0 and 1 are read, above is refused
//	4       1     op: 0 sections, 1 traffic proxy, 2 invoke
//	5       4     mask
//	9       4     payloadLen, at most 524288 (512 KiB)
//	13      n     payload, wire[i] = plain[i] XOR mask[i mod 4]; the header is not masked
//
// The mask hides nothing. Any value is legal, and this package picks a random value.
//
// # Op 0: store and query sections
//
//	request   Binary cmd | i32 version | Binary payload
//	response  Binary cmd | i32 code (0 success, 1 failed) | Binary msg | Binary payload
//
//	cmd     request payload                          response payload
//	update  Binary id | Binary section | Binary data  nothing
//	query   Binary id | Binary section                i64 timestamp (unix seconds) | Binary data
//
// The server ignores the request's version and any bytes after the last field. A query that finds nothing
// gets code 1, msg "not existed", timestamp 0 and empty data. The names Agent… of op 0 do not refer to
// zeroagent.
//
// # Op 1: traffic proxy
//
//	i32 operation (0, TrafficProxyDataOp) | Binary proxyServiceName | Binary field | Binary token
//
// Op 1 has no answer. The relayed stream follows the frame.
//
// # Op 2: invoke
//
//	u8 kind | u8 flags | u64 id | rest
//
//	kind        rest
//	1 request   Binary name | meta | Binary body
//	2 one-way   as request; there is no answer
//	3 response  i32 code | Binary data | Binary errMsg | meta
//	4 cancel    nothing: the caller of request id no longer waits
//	5 part      Binary data, which continues the data of response id
//
//	meta is u16 n, then n times (Binary key, Binary value)
//
// Flag 1 (more parts follow) is legal on a response and on a part. The parts carry the response's id, and the
// last part lacks the flag. The answer is their concatenated data, at most 64 MiB. A second response with a
// nonzero code replaces an unfinished answer.
//
// A stream ([Invoker.Stream]) is a response without data, followed by any number of parts over time. A part
// that fills its frame (524274 bytes of data) continues in the next part, which may be empty. An empty part
// without the flag ends the stream.
//
// The caller chooses ids, which must be unique per direction while in flight. Trailing bytes, other flags,
// and empty or repeated keys are errors. Extensions travel as metadata. Limits: a name has 1–128 bytes, meta
// at most 32 pairs, a key 64 bytes, a value 4 KiB, errMsg 8 KiB.
//
// A malformed request with a readable id gets code 100. A malformed one-way call is dropped and counted. Any
// other malformed message closes the connection. The [Invoker] reserves the name "Ping" and id 0 for its
// keepalive.
//
// # Heartbeats
//
// A heartbeat and its answer are nearly the same each time, so a connection may carry only their changes. A request with
// the metadata "keep" asks the peer to keep its body and the answer's data. An answer with "keep" says that the peer has.
//
// The next request may then be an S2 block whose dictionary is the kept body. Its metadata "base" is the CRC-64 (ECMA) of
// the kept body and data, in base 36. An answer with "base" is such a block for the kept data. A peer that has another
// base answers Conflict with "base", and gets the whole request. A new connection, and the call after an error, begin whole.
//
// # Invariants
//
//   - Payload buffers grow as bytes arrive, not by the declared length. Every count and size is checked
//     first.
//   - One-way calls of one connection are handled in the order sent.
//   - A Call whose bytes did not all reach the kernel fails with [ErrNotSent] and may be retried. Any other
//     Call that loses its connection fails with [api.ErrOutcomeUnknown].
//   - [Invoker.Serve] returns only after every goroutine and handler of the connection has ended.
package wire
