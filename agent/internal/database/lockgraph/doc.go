// Package lockgraph finds the sessions at the head of a server's queues for locks. It does no I/O.
//
// MySQL lists the metadata locks that are requested. MariaDB lists only those that are granted, so there a request is
// inferred from the waiter's statement. Neither lists table-level locks. A holder that the evidence does not single out is a guess.
package lockgraph
