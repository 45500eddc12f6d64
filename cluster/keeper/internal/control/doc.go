// Package control holds the switches that disable safeguards, to show that tests notice.
// They are false constants, except in a build with the tag "control".
package control
