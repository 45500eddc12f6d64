// Package orphans tests that an agent ends the sessions of a proxy whose host has vanished, and no others.
package orphans
