// Package keepers has the commands about the keepers themselves: "zeroctl member", "leader" and "snapshot".
package keepers
