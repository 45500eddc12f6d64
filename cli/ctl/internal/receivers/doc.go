// Package receivers is "zeroctl notify". Its errors quote no argument, because any may be a secret address.
package receivers
