// Package switches is "zeroctl switchover", "failover" and "switch": it starts a change of the primary, follows it, and
// prints its record.
package switches
