// Package remotewrite sends the history's numbers to a receiver of Prometheus remote write 1.0.
//
// The history is the queue. The leader sends one batch at a time, and then saves a cursor on a majority of the keepers.
// The next leader therefore repeats at most one batch, unless a series is held.
//
// A refused request is halved until single samples remain. A sample that is refused for good is dropped.
// Status 500 can also be an outage, so such a sample's series is held in memory while the other series go on.
// The saved cursor stays before the held samples.
//
// A stale marker ends the series of an item that is unsupported, disabled or removed.
//
// A request's body is a Snappy block with these protobuf messages:
//
//	WriteRequest  1: repeated TimeSeries
//	TimeSeries    1: repeated Label, sorted by name   2: repeated Sample, oldest first
//	Label         1: string name                      2: string value
//	Sample        1: double value                     2: int64 Unix milliseconds
//
// After "too old sample", values up to a sixteenth younger than the receiver's limit may be dropped too. An item that is removed
// while no keeper leads gets no stale marker.
package remotewrite
