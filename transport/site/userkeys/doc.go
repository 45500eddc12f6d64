// Package userkeys says which keys of a configured user both sites share.
package userkeys
