// Package reconcile makes the server match the keepers' newest grant (R14).
//
// Orders change a server at once, but an order can be lost, the agent can be down, and an operator can run SET GLOBAL
// read_only or stop the receiver. So after each check of the server the [Loop] does this, under the role lock:
//
//  1. Adopt stores the grant in the memory.
//  2. compareWith derives one action from the memory, the grant and the server's state. It does no I/O.
//  3. refine settles the actions that depend on a test login.
//  4. changeRole carries the action out, or keepRole looks after a server that needs none.
//
// An order interrupts any of these but a promotion.
package reconcile
