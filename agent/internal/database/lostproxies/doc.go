// Package lostproxies judges which of a server's connections come from a lost proxy, from the counts of package tcpalive.
// Package core kills them, in orphans.go.
package lostproxies
