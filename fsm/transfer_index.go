package fsm

import (
	"cmp"
	"slices"
)

// TransfersOf are the transfers that have a client as their listener or target, by id.
func (s *State) TransfersOf(client string) []*Transfer {
	return (&txn{Txn: s.txn()}).transfersOf(client)
}

func (t *txn) transfersOf(client string) []*Transfer {
	rows := append(allBy[Transfer](t.Txn, tableTransfers, byListener, key(client)), allBy[Transfer](t.Txn, tableTransfers, byTarget, key(client))...)
	slices.SortFunc(rows, func(a, b *Transfer) int { return cmp.Compare(a.ID, b.ID) })
	return slices.Compact(rows)
}

// claimant is the transfer that occupies the listener of row, nil when there is none.
func (t *txn) claimant(row *Transfer) *Transfer {
	if row.Claim == "" {
		return nil
	}
	return firstBy[Transfer](t.Txn, tableTransfers, byListener+"_prefix", key(row.ListenClient, row.Claim))
}
