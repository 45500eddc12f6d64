// Package works is "zeroctl work".
package works
