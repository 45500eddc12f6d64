// Package sitekey seals the calls between the keepers of two sites, and names the secrets that only keepers read.
package sitekey
