package fit

import (
	"maps"
	"slices"
	"strings"
)

// Filtered says why a replica with these filters must not be copied or archived. It returns "" if there is no filter.
// The text follows the replica's name.
func Filtered(filters map[string]string) string {
	if len(filters) == 0 {
		return ""
	}
	var list []string
	for _, name := range slices.Sorted(maps.Keys(filters)) {
		list = append(list, name+"="+filters[name])
	}
	return "is a filtered replica (" + strings.Join(list, ", ") + "), so its data or its binary log lacks what the filter leaves out: " +
		"use another server, or remove the filter and rebuild this one with a clone"
}
