// Package ownaccounts keeps zero's accounts and the administrator's on each server of a standby (R51).
//
// No replication filter can tell these accounts from the applications'. So the source's statement is applied and logged like any
// other, and the agent then writes the former rows back into the grant tables, outside the binary log. It keeps an administrator's
// session open for that, because a session keeps its global privileges when its account is changed or dropped.
//
// A change counts as the source's if the binary log has any statement about accounts since the rows were last seen unchanged.
// Any other change was made on this server, and stays. Grants of roles other than zero_repair are left to the source.
//
// A statement can also fail here, as CREATE USER does for an account that exists. The agent then gives the account the state that
// the statement needs, and starts the applier again. Nothing is skipped, so the GTIDs stay equal to the source's. If MariaDB has
// applied and logged it for its other accounts, only the applier's position moves. The reconcile loop asks [Restorer.Examines]
// before it starts a failed applier.
//
// A person must help if the source locks the administrator out while the agent is down, or if the statement fails while the
// receiver is stopped.
package ownaccounts
