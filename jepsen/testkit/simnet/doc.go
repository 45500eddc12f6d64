// Package simnet runs in-process tests in simulated time, on a network in memory.
//
// [Bubble] opens a bubble of testing/synctest. Its clock advances only when all its goroutines wait, so a stalled machine cannot end a
// timeout or a lease. A goroutine that waits for a kernel socket or a sync.Mutex stops that clock. [Listen] and [Dial] therefore use a
// network in memory, of which each bubble has its own. Outside a bubble they use TCP, so that one rig serves both kinds of test.
//
// A test that needs kernel sockets, processes or database servers says why with [RealTime].
package simnet
