// Package web is "zeroctl console". It gives package cli/internal/console its listener, its logins, and the data that the
// commands read.
package web
