package conf

import (
	"errors"
	"fmt"
	"slices"
)

// Errors of [Remap].
var (
	// ErrSwitchInProgress: the list of a group changes while a switch is open.
	ErrSwitchInProgress = errors.New("a switch of the host group is in progress")
	// ErrWritableRemoved: the new list lacks the current primary.
	ErrWritableRemoved = errors.New("the current primary is not in the new list")
)

// Remap finds the primary of an existing host group in a pushed write list. It matches datasources by address, so
// a push may add, remove and reorder entries.
//
// oldAddrs is the live list, and writable is the primary's index there. newAddrs is the pushed list, empty if the
// push removes the group. newActive is the pushed active_write, or -1 ([HostGroup.GivenActive]). openSwitch
// reports a switch in progress. All addresses are canonical ([Datasource].Address).
//
// A newActive that differs from the primary only causes a warning. The error is [ErrSwitchInProgress] (wait),
// [ErrWritableRemoved] (switch away first), or a report of inconsistent arguments.
func Remap(oldAddrs []string, writable int, openSwitch bool, newAddrs []string, newActive int) (newWritable int, warnings []string, err error) {
	if writable < 0 || writable >= len(oldAddrs) {
		return 0, nil, fmt.Errorf("remap: the writable index is %d, but the list in force has %d servers", writable, len(oldAddrs))
	}
	if openSwitch && !slices.Equal(oldAddrs, newAddrs) {
		return 0, nil, fmt.Errorf("remap: %w; its list of servers cannot change until it ends", ErrSwitchInProgress)
	}
	primary := oldAddrs[writable]
	newWritable = slices.Index(newAddrs, primary)
	if newWritable < 0 {
		return 0, nil, fmt.Errorf("remap: %w: %s; switch to another server first", ErrWritableRemoved, primary)
	}
	if slices.Contains(newAddrs[newWritable+1:], primary) {
		return 0, nil, fmt.Errorf("remap: the new list has %s twice", primary)
	}
	if newActive >= 0 && newActive != newWritable {
		warnings = append(warnings, fmt.Sprintf("active_write is %d, but the primary is %s, index %d; it is ignored (use a switch to move the primary)", newActive, primary, newWritable))
	}
	return newWritable, warnings, nil
}
