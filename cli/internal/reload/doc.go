// Package reload passes a daemon's ports and data directory to a new process of the same program.
//
// # A reload
//
//	zeroproxy reload        predecessor                     successor
//	  "reload"       →      Part.Check, Part.Pause
//	                        starts the program       →      opens everything, writes nothing, accepts nobody
//	                                                 ←      "ready" after Part.Ready, or "failed"
//	                        Part.Export, "record"    →      Part.Import
//	                        Part.Check, Part.Release
//	                        MAINPID, "go"            →      Part.Start
//	                        Part.Retire              ←      "serving"
//	  "done"         ←                               ←      "settled" after Part.Settled
//	                        waits for Part.Busy, exits
//
// A failure before "go" ends the successor and changes nothing. A successor whose predecessor dies takes over at once.
// A predecessor stops when no process has the ports any more, so that the supervisor restarts the service.
//
// # Formats
//
// Different releases speak to each other, so fields are only added. Each message is a line of JSON. The variable
// ZEROPROXY_HANDOVER holds the offer. Descriptor 3 is the socket to the predecessor, and the offer's files follow it.
//
// # Invariants
//
//   - Both processes share each listening socket, so the kernel refuses no connection.
//   - The lock of the data directory is never free, and only one process writes there.
package reload
