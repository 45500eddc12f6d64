// Package configs is "zeroctl config", "zeroctl server", and "zeroctl group add" and "remove". Other commands change the
// live configuration through its Editor.
package configs
