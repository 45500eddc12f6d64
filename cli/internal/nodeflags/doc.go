// Package nodeflags has the flags of a tunnel node that zeroproxy and zerokeeper share.
package nodeflags
