// Package debug is "zeroctl debug bundle": it collects the fleet's state into an archive, and removes the secrets.
package debug
