// Package sections is "zeroctl section", which reads and changes the keepers' key-value entries.
package sections
